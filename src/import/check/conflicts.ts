// Tells whether a series of the node and one of an import are the same series in two forms, so that sums would count both. Another value
// of a label is another site's, and no conflict. Both are compared as queries show them.
import {
  derivedInstancePattern,
  isDerivedInstance,
  Labels,
  Matcher,
  metricNameLabel,
  patternOf,
  replicaLabelName,
  temporalityLabel,
} from '../../model/index.ts';
import type { ReplicaLabels } from '../../promql/index.ts';
import { boundText } from '../../wire/text/index.ts';
import { boundLabels } from '../stored-labels.ts';

export interface Conflict {
  /**
   * `labels`: one side has more. `spelling`: of a bound. `replica`: they differ in a replica label that the node does not know. `otlp`: one
   * has a label that only the translation of OTLP gives.
   */
  readonly kind: 'labels' | 'spelling' | 'replica' | 'otlp';
  /** The side that has `differing`. */
  readonly side: 'node' | 'import';
  readonly differing: Labels;
  readonly stored: Labels;
}

/** Names such as `__ha_replica__` count too. */
export const isUnknownReplica = (name: string, hidden: ReplicaLabels): boolean =>
  replicaLabelName.test(name.replaceAll(/^_+|_+$/g, '')) && !hidden.names.includes(name);

/** Selects the series of the same metric and target whose other labels have these values, or are missing. */
export function relativesOf(shown: Labels, hidden: ReplicaLabels): string {
  const instance = shown.get('instance');
  const matchers = [
    ...[metricNameLabel, 'job'].map((name) => new Matcher(name, '=', shown.get(name))),
    instance === ''
      ? new Matcher('instance', '=~', `|${derivedInstancePattern}`)
      : new Matcher('instance', '=~', patternOf(isDerivedInstance(instance) ? [instance, ''] : [instance])),
  ];
  for (const [name, value] of shown
    .without(metricNameLabel, 'job', 'instance', ...boundLabels, ...hidden.names)
    .entries())
    if (!isUnknownReplica(name, hidden)) matchers.push(new Matcher(name, '=~', patternOf([value, ''])));
  return `{${matchers.join()},__ignore_usage__=""}`;
}

const normalized = (labels: Labels): Labels =>
  Labels.of(labels.entries().map(([name, value]) => [name, boundLabels.includes(name) ? boundText(value) : value]));

const isOfOtlp = ([name, value]: readonly [string, string]): boolean =>
  name === temporalityLabel || (name === 'instance' && isDerivedInstance(value));

/** The labels that one has and the other lacks. Undefined unless it has all of the other's. */
const extraOf = (more: Labels, fewer: Labels): Labels | undefined =>
  fewer.entries().every(([name, value]) => more.get(name) === value)
    ? more.filter((name) => !fewer.has(name))
    : undefined;

/** A pair of series may conflict in several ways. Empty if they are equal, or are different series. */
export function conflictsOf(example: Labels, stored: Labels, hidden: ReplicaLabels): Conflict[] {
  const [ours, theirs] = [example, stored].map((labels) =>
    normalized(labels.filter((name) => !isUnknownReplica(name, hidden))),
  ) as [Labels, Labels];
  const side = theirs.size >= ours.size ? 'node' : 'import';
  const extra = side === 'node' ? extraOf(theirs, ours) : extraOf(ours, theirs);
  if (!extra || extra.entries().some((label) => label[0] === 'instance' && !isOfOtlp(label))) return [];
  if (boundLabels.some((name) => extra.has(name)) || extra.has('job')) return [];
  const differingIn = (labels: Labels, isOfKind: (name: string) => boolean): Labels =>
    labels.filter((name) => isOfKind(name) && example.get(name) !== stored.get(name));
  const isReplica = (name: string): boolean => isUnknownReplica(name, hidden);
  const replicas = differingIn(stored, isReplica);
  const all: Omit<Conflict, 'stored'>[] = [
    { kind: 'otlp', side, differing: Labels.of(extra.entries().filter(isOfOtlp)) },
    { kind: 'labels', side, differing: Labels.of(extra.entries().filter((label) => !isOfOtlp(label))) },
    { kind: 'spelling', side: 'node', differing: differingIn(stored, (name) => boundLabels.includes(name)) },
    replicas.size > 0
      ? { kind: 'replica', side: 'node', differing: replicas }
      : { kind: 'replica', side: 'import', differing: differingIn(example, isReplica) },
  ];
  return all.flatMap((conflict) => (conflict.differing.size > 0 ? { ...conflict, stored } : []));
}
