// Finds the group of each input series of an aggregation, by `by (…)` or `without (…)`.
import { bytesOfLabels, factOf, Labels } from '../../model/index.ts';
import type { QueryControl } from '../queryable.ts';
import { LabelSubset, metadataLabels } from './label-subset.ts';
import type { OutputSeries } from './operator.ts';
import { WorkMeter } from './work-meter.ts';

export interface Grouping {
  readonly groups: readonly Labels[];
  /** By input series: an index into `groups`. */
  readonly groupOf: Int32Array;
}

/** Groups in the order in which they first appear. */
export function groupSeries(
  series: readonly OutputSeries[],
  names: readonly string[],
  without: boolean,
  control: QueryControl,
): Grouping {
  return factOf(
    series,
    `${without ? 'without' : 'by'} ${JSON.stringify(names)}`,
    () =>
      names.length === 0 && !without
        ? oneGroup(series.length)
        : groupBy(series, groupLabels(names, without), new WorkMeter(control)),
    ({ groups, groupOf }) => bytesOfLabels(groups) + groupOf.byteLength,
  );
}

function oneGroup(seriesCount: number): Grouping {
  return { groups: seriesCount > 0 ? [Labels.empty] : [], groupOf: new Int32Array(seriesCount) };
}

function groupBy(series: readonly OutputSeries[], subset: LabelSubset, work: WorkMeter): Grouping {
  const groups: Labels[] = [];
  const indexByKey = new Map<string, number>();
  const groupOf = new Int32Array(series.length);
  const { keyAt, labelsAt } = subset.over(series);
  // No loop, for the reason given in `fold`.
  series.forEach((_, i) => {
    work.addSeries();
    const key = keyAt(i);
    let index = indexByKey.get(key);
    if (index === undefined) {
      index = groups.push(labelsAt(i)) - 1;
      indexByKey.set(key, index);
    }
    groupOf[i] = index;
  });
  return { groups, groupOf };
}

/** The labels of a series that become those of its group. */
export function groupLabels(names: readonly string[], without: boolean): LabelSubset {
  return new LabelSubset(without ? [...names, ...metadataLabels] : names, without);
}
