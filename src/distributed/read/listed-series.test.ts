import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import { LimitedQueryControl } from '../../promql/index.ts';
import { ListedSeries } from './listed-series.ts';

const seriesOf = (index: number, id: string): Labels =>
  Labels.of({ index: `${index}`, id: id.padStart(10 * kib, 'x') });

test('a series that several nodes have is listed once, and a long value counts once however many series have it', () => {
  const [listed, control] = [new ListedSeries(), new LimitedQueryControl({ bytesMax: 100 * kib })];
  const series = Array.from({ length: 100 }, (_, index) => seriesOf(index, 'shared'));
  listed.addOwn(series.slice(0, 10));
  for (const labels of [...series, ...series]) listed.addTold(encodeLabels(labels), control);
  assert.deepEqual(listed.all, series);
  assert.throws(() => {
    for (let index = 0; index < 10; index++) listed.addTold(encodeLabels(seriesOf(index, `${index}`)), control);
  }, /QUERY_TOO_MUCH_MEMORY/);
});
