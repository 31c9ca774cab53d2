// Prometheus's relabeling: steps that change a set of labels, or drop it.
import { compileRegex, Labels, replacementOf } from '../model/index.ts';
import type { Hashes } from '../ports/index.ts';
import type { RelabelStep } from './steps.ts';

/** Undefined: a step has dropped the labels. */
export type Relabeling = (labels: Labels) => Labels | undefined;

export function relabelingOf(steps: readonly RelabelStep[], hashes: Hashes): Relabeling {
  const all = steps.map((step) => stepOf(step, hashes));
  return (first) => all.reduce<Labels | undefined>((labels, step) => labels && step(labels), first);
}

function stepOf({ source_labels: sources, target_label: target, ...step }: RelabelStep, hashes: Hashes): Relabeling {
  const pattern = compileRegex(step.regex);
  const replaced = (text: string, replacement: string): string | undefined => {
    const match = pattern.matcher(text);
    return match.matches() ? replacementOf(pattern, match, replacement) : undefined;
  };
  const mapped = (name: string, value: string): [string, string][] => {
    const other = replaced(name, step.replacement);
    return other ? [[other, value]] : [];
  };
  return (labels) => {
    const value = sources.map((name) => labels.get(name)).join(step.separator);
    switch (step.action) {
      case 'keep':
      case 'drop':
        return pattern.testExact(value) === (step.action === 'keep') ? labels : undefined;
      case 'keepequal':
      case 'dropequal':
        return (labels.get(target) === value) === (step.action === 'keepequal') ? labels : undefined;
      case 'labelkeep':
      case 'labeldrop':
        return labels.filter((name) => pattern.testExact(name) === (step.action === 'labelkeep'));
      case 'labelmap':
        return Labels.of([...labels.entries(), ...labels.entries().flatMap(([name, each]) => mapped(name, each))]);
      case 'lowercase':
        return labels.with(target, value.toLowerCase());
      case 'uppercase':
        return labels.with(target, value.toUpperCase());
      case 'hashmod':
        return labels.with(target, String(BigInt(`0x${hashes.md5(value).slice(16)}`) % BigInt(step.modulus)));
      case 'replace': {
        const name = replaced(value, target);
        return name ? labels.with(name, replaced(value, step.replacement) ?? '') : labels;
      }
    }
  };
}
