// Histograms, start timestamps and exemplars of a series are stored in *companions*: series with the same labels and
// the label `__value_kind__`. So everything that works for samples also works for them: WAL, merge order, digests,
// repair, deletes and retention.
import type { Labels } from './labels.ts';

/** A reserved label: queries hide it, and senders must not use it. */
export const valueKindLabel = '__value_kind__';
/**
 * - `histogram`: each sample stands for a native histogram (stand-ins.ts).
 * - `start`: each value is the start of the counter in ms, for the sample at the same timestamp. Unknown starts have no
 * sample.
 * - `exemplar`: each sample stands for the exemplars at its timestamp (exemplars.ts).
 */
export type ValueKind = 'histogram' | 'start' | 'exemplar';

export function companionOf(labels: Labels, kind: ValueKind = 'histogram'): Labels {
  return labels.with(valueKindLabel, kind);
}

export function isCompanion(labels: Labels): boolean {
  const { pairs } = labels;
  // Labels are sorted by name, so the search can end early.
  for (let i = 0; i < pairs.length; i += 2) {
    const name = pairs[i] as string;
    if (name >= valueKindLabel) return name === valueKindLabel;
  }
  return false;
}

/** The kind of a companion. Undefined for all other series. */
export function kindOf(labels: Labels): string | undefined {
  return isCompanion(labels) ? labels.get(valueKindLabel) : undefined;
}

/** Whether the samples of a series stand for histograms or exemplars. */
export function standsForBodies(labels: Labels): boolean {
  const kind = kindOf(labels);
  return kind === 'histogram' || kind === 'exemplar';
}
