// Prometheus's relabeling: steps that change a set of labels, or drop it.
import { compileRegex, Labels, replacementOf } from '../model/index.ts';
import type { Hashes } from '../ports/index.ts';
import type { RelabelStep } from './steps.ts';

/** Undefined: a step has dropped the labels. */
export type Relabeling = (labels: Labels) => Labels | undefined;

export function relabelingOf(steps: readonly RelabelStep[], hashes: Hashes): Relabeling {
  const all = steps.map((step) => relabelingOfStep(step, hashes));
  return (first) => all.reduce<Labels | undefined>((labels, step) => labels && step(labels), first);
}

const rememberedCharactersMax = 256 * 1024;

/** Most texts come again and again, such as the names of metrics, and a look-up is far cheaper than a regular expression. */
function remembering<Result>(compute: (text: string) => Result): (text: string) => Result {
  const known = new Map<string, Result>();
  let characters = 0;
  return (text) => {
    if (known.has(text)) return known.get(text) as Result;
    if ((characters += text.length + 32) > rememberedCharactersMax) {
      known.clear();
      characters = 0;
    }
    // A copy, because a substring would keep its whole line in memory.
    const copy = structuredClone(text);
    const result = compute(copy);
    known.set(copy, result);
    return result;
  };
}

/** Go changes one character into one, whatever stands beside it: ß stays, and no sigma is final. */
const recased = (text: string, change: (character: string) => string): string =>
  Array.from(text, (each) => (change(each).length === each.length ? change(each) : each)).join('');

export function relabelingOfStep(
  { source_labels: sources, target_label: target, ...step }: RelabelStep,
  hashes: Hashes,
): Relabeling {
  const pattern = compileRegex(step.regex);
  const matches = remembering((text) => pattern.testExact(text));
  const replaced = remembering((text) => {
    const match = pattern.matcher(text);
    return match.matches() ? [target, step.replacement].map((each) => replacementOf(pattern, match, each)) : [];
  });
  const mapped = (name: string, value: string): [string, string][] => {
    const [, other] = replaced(name);
    return other ? [[other, value]] : [];
  };
  return (labels) => {
    const value = sources.map((name) => labels.get(name)).join(step.separator);
    switch (step.action) {
      case 'keep':
      case 'drop':
        return matches(value) === (step.action === 'keep') ? labels : undefined;
      case 'keepequal':
      case 'dropequal':
        return (labels.get(target) === value) === (step.action === 'keepequal') ? labels : undefined;
      case 'labelkeep':
      case 'labeldrop':
        return labels.filter((name) => matches(name) === (step.action === 'labelkeep'));
      case 'labelmap':
        return Labels.of([...labels.entries(), ...labels.entries().flatMap(([name, each]) => mapped(name, each))]);
      case 'lowercase':
        return labels.with(
          target,
          recased(value, (each) => each.toLowerCase()),
        );
      case 'uppercase':
        return labels.with(
          target,
          recased(value, (each) => each.toUpperCase()),
        );
      case 'hashmod':
        return labels.with(target, String(BigInt(`0x${hashes.md5(value).slice(16)}`) % BigInt(step.modulus)));
      case 'replace': {
        const [name, replacement = ''] = replaced(value);
        return name ? labels.with(name, replacement) : labels;
      }
    }
  };
}
