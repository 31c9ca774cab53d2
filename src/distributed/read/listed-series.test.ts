import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import { LimitedQueryControl } from '../../promql/index.ts';
import { ListedSeries } from './listed-series.ts';

/** With a hundred labels, whose values begin with `prefix`. */
const seriesOf = (index: number, prefix: string): Labels =>
  Labels.of(Array.from({ length: 100 }, (_, at) => [`label_${at}`, at === 0 ? `${index}` : prefix + at] as const));

test('a series that several nodes have is listed once, and a value counts once however many series have it', () => {
  const listOf = (series: readonly Labels[]): Labels[] => {
    const listed = new ListedSeries();
    const control = new LimitedQueryControl({ bytesMax: 200 * kib });
    listed.addOwn(series.slice(0, 10));
    for (const labels of [...series, ...series]) listed.addTold(encodeLabels(labels), control);
    return listed.all;
  };
  const alike = Array.from({ length: 100 }, (_, index) => seriesOf(index, 'shared'));
  assert.deepEqual(listOf(alike), alike);
  assert.throws(() => listOf(alike.map((_, index) => seriesOf(index, `${index}-`))), /QUERY_TOO_MUCH_MEMORY/);
});
