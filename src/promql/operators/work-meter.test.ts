// Loops over series that read nothing from the storage must stop too when their query is cancelled.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../model/index.ts';
import { PromqlEngine } from '../engine.ts';
import { MergedPartials } from '../fragments/partials.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { ReplicaLabels } from '../pairs/replica-labels.ts';
import { LimitedQueryControl } from '../query-control.ts';
import { Grouping } from './grouping.ts';
import { joinLabels, replaceLabels } from './label-functions.ts';
import { matchGroups } from './matching-signature.ts';
import type { VectorOperator } from './operator.ts';
import { mergeDuplicates } from './series-naming.ts';
import { sortByLabels, sortByValue } from './sort.ts';

const series = Array.from({ length: 1000 }, (_, i) => ({
  labels: Labels.of({ __name__: 'm', i: `${i}` }),
  dropsName: false,
}));
const input: VectorOperator = { series, hasEffects: false, read: (index, row) => row.fill(index) };
const states = series.map(({ labels }) => ({ labels, first: labels, runs: [0, 1], columns: [] }));
const control = new LimitedQueryControl({ state: () => 'cancelled' });

const loops: Readonly<Record<string, () => unknown>> = {
  label_replace: () =>
    replaceLabels(input, { destination: 'j', replacement: '$1', source: 'i', pattern: '(.*)' }, 1, control),
  label_join: () => joinLabels(input, { destination: 'j', separator: '', sources: ['i'] }, 1, control),
  grouping: () => new Grouping(series, ['i'], false, control),
  'merging duplicates': () => mergeDuplicates(input, 1, control),
  sort: () => sortByValue(input, true, control),
  sort_by_label: () => sortByLabels(input, ['i'], true, control),
  matching: () =>
    matchGroups(series, series, { cardinality: 'one-to-one', on: false, labels: [], include: [] }, control),
  'finding pairs': () => new ReplicaLabels().group(series, control),
  'merging fragments': () => new MergedPartials('group', control).add(states),
};

for (const [name, loop] of Object.entries(loops)) {
  test(`${name} stops if the query is cancelled`, () => assert.throws(loop, { code: 'QUERY_CANCELLED' }));
}

test('a query checks its control while it reads the groups of a finished aggregation', async () => {
  const queryable = new MemoryQueryable();
  for (const { labels } of series) queryable.append(labels, Float64Array.of(0), Float64Array.of(1));
  const checksOf = async (text: string): Promise<number> => {
    let checksCount = 0;
    const counting = Object.assign(new LimitedQueryControl(), { check: () => checksCount++ });
    await new PromqlEngine().rangeQuery({ text, startMs: 0, endMs: 2000, stepMs: 1 }, queryable, counting);
    return checksCount;
  };
  // `absent` reads only the first group, and `scalar` two million values.
  const moreCount = (await checksOf('scalar(group by (i) (m))')) - (await checksOf('absent(group by (i) (m))'));
  assert(moreCount >= 20, `${moreCount} more checks`);
});
