// Prometheus's relabeling: steps that change a set of labels, or drop it.
import { mib } from '../base/index.ts';
import { compareUtf8, replacerOf } from '../model/index.ts';
import type { Hashes } from '../ports/index.ts';
import { patternOf } from './patterns.ts';
import type { RelabelStep } from './steps.ts';

/** What steps need of Labels. Another kind may change itself instead of making a copy. */
interface Relabeled<Self> {
  get(name: string): string;
  with(name: string, value: string): Self;
  filter(keep: (name: string) => boolean): Self;
  entries(): [string, string][];
}

/** Undefined: a step has dropped the labels. Throws if a label grows absurdly. */
export type Relabeling = <Given extends Relabeled<Given>>(labels: Given) => Given | undefined;

export function relabelingOf(steps: readonly RelabelStep[], hashes: Hashes): Relabeling {
  const all = steps.map((step) => relabelingOfStep(step, hashes));
  return (first) => all.reduce<typeof first | undefined>((labels, step) => labels && step(labels), first);
}

/** Go changes one character into one, whatever stands beside it: ß stays, and no sigma is final. */
const recased = (text: string, change: (character: string) => string): string =>
  Array.from(text, (each) => (change(each).length === each.length ? change(each) : each)).join('');

/** A few steps can multiply a value until it fills the heap. */
function bounded(text: string): string {
  if (text.length > mib) throw new Error('relabeling produces a value of more than 1 MiB');
  return text;
}

export function relabelingOfStep(step: RelabelStep, hashes: Hashes): Relabeling {
  const { action, source_labels: sources, separator, target_label: target, modulus } = step;
  const { test, exec, names } = patternOf(step.regex);
  const valueOf = (labels: Relabeled<unknown>): string =>
    bounded(sources.reduce((text, name, index) => (index > 0 ? text + separator : '') + labels.get(name), ''));
  const setting =
    (change: (value: string) => string): Relabeling =>
    (labels) =>
      labels.with(target, change(valueOf(labels)));
  switch (action) {
    case 'keep':
    case 'drop':
      return (labels) => (test(valueOf(labels)) === (action === 'keep') ? labels : undefined);
    case 'keepequal':
    case 'dropequal':
      return (labels) => ((labels.get(target) === valueOf(labels)) === (action === 'keepequal') ? labels : undefined);
    case 'labelkeep':
    case 'labeldrop':
      return (labels) => labels.filter((name) => test(name) === (action === 'labelkeep'));
    case 'lowercase':
      return setting((value) => recased(value, (each) => each.toLowerCase()));
    case 'uppercase':
      return setting((value) => recased(value, (each) => each.toUpperCase()));
    case 'hashmod':
      // The Prometheus Operator gives every job this step, also with one shard.
      return setting((value) =>
        modulus === 1 ? '0' : String(BigInt(`0x${hashes.md5(value).slice(16)}`) % BigInt(modulus)),
      );
    case 'labelmap': {
      const nameOf = replacerOf(step.replacement, names);
      return (labels) => {
        // If two get the same name, the later one wins.
        const matching = labels
          .entries()
          .filter(([name]) => test(name))
          .sort(([a], [b]) => compareUtf8(a, b));
        return matching.reduce((all, [name, value]) => {
          const other = bounded(nameOf(exec(name) ?? []));
          return other ? all.with(other, value) : all;
        }, labels);
      };
    }
    case 'replace': {
      const nameOf = replacerOf(target, names);
      const replace = replacerOf(step.replacement, names);
      return (labels) => {
        const groups = exec(valueOf(labels));
        const name = groups && nameOf(groups);
        return name ? labels.with(bounded(name), bounded(replace(groups))) : labels;
      };
    }
  }
}
