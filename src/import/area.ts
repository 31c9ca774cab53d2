// The *area* of an origin: the series at a node that its samples can meet. These have the labels which the origin gives to its own.
// Derived samples meet every copy of their series, because they only fill hours in which none has a sample.
import { type AskedNode, isEmptyAtNode } from '../client/index.ts';
import { Matcher, metricNameLabel, patternOf, type HalfOpenRange } from '../model/index.ts';
import { hiddenIn, type ImportOrigin, ownReplicaLabel } from './stored-labels.ts';

/** With these matchers, a read keeps the servers of a pair apart, and the usage report does not count it. */
export const asStored = [new Matcher(ownReplicaLabel, '=~', '.*'), new Matcher('__ignore_usage__', '=', '')];

export function areaOf(origin: ImportOrigin): Matcher[] {
  const hidden = hiddenIn(origin).names;
  const matchers = [
    // A series may have joined its own value to that of a replica label.
    ...origin.external.map(([name, value]) =>
      hidden.includes(name) ? new Matcher(name, '=~', `(?:.*/)?${patternOf([value])}`) : new Matcher(name, '=', value),
    ),
    ...origin.added.map(([name, value]) => new Matcher(name, '=', value)),
  ];
  return matchers.filter(({ name }) => !origin.isDerived || !hidden.includes(name));
}

/** True only if the node says so. */
export async function areEmptyAreas(
  node: AskedNode,
  areas: readonly (readonly Matcher[])[],
  time: HalfOpenRange,
): Promise<boolean> {
  for (const area of areas)
    if (!(await isEmptyAtNode(node, [...area, new Matcher(metricNameLabel, '!=', ''), ...asStored], time)))
      return false;
  return true;
}
