// Version 1 of docs/formats/active-series.md. The bytes were written from that page, without Timbala's code.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib, minuteMs } from '../../../src/base/index.ts';
import { encodeCounts, mergeCounts } from '../../../src/storage/active-series/counts-encoding.ts';
import { SeriesCounts } from '../../../src/storage/active-series/series-counts.ts';

const writtenMs = 1000;
const golden = Buffer.from(
  [
    '01 d00f',
    // Partition 1, metric 0, age 0: default, up, 300 gained.
    '0100 78563412 00 07 64656661756c74 02 7570 ac02',
    // Partition 256, metric 1, age 2: shop, no name, none gained.
    '0001 ffffffff 0a 04 73686f70 00 00',
    // Partition 65,535, metric 0, age 4.
    'ffff 01000000 04',
  ]
    .join('')
    .replaceAll(' ', ''),
  'hex',
);

function read(bytes: Uint8Array, nowMs: number): [SeriesCounts, string[]] {
  const counts = new SeriesCounts({ tableBytesMax: mib, namesBytesMax: mib }, 1);
  mergeCounts(counts, bytes, nowMs);
  const series: string[] = [];
  counts.table.visit((key, id, age) => {
    const { tenant, name, gainedCount } = counts.metricWithId(id);
    series.push(`${key.toString(16)} ${age} ${tenant.name}/${name} ${gainedCount}`);
  });
  return [counts, series];
}

test('the series are read, and written in the same way', () => {
  const [counts, series] = read(golden, writtenMs);
  assert.deepEqual(series, ['112345678 0 default/up 300', '100ffffffff 2 shop/ 0', 'ffff00000001 4 default/up 300']);
  assert.deepEqual(Buffer.from(encodeCounts(counts, writtenMs)), golden);
});

test('they age with the time since, and a later version is not read', () => {
  assert.deepEqual(read(golden, writtenMs + 15 * minuteMs)[1], ['112345678 3 default/up 300']);
  assert.throws(() => read(Uint8Array.of(2), writtenMs), { code: 'ACTIVE_SERIES_VERSION' });
});
