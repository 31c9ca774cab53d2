// Each number that a query gets of a rollup is made wrong in turn, and the check must notice it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { dayMs, minuteMs } from '../../base/index.ts';
import {
  encodeLabels,
  Labels,
  rollupAt,
  type RollupField,
  rollupFields,
  type Rollups,
  rollupWidth,
  SampleBuffer,
} from '../../model/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { openPart, PartCaches, PartWriter } from './index.ts';
import { RollupCheck } from './rollup-check.ts';

/** The hours 1 to 3 are zeros, a gauge, and one with a NaN. The others count. */
const samples = new SampleBuffer(12 * 60);
for (; samples.count < 12 * 60; samples.count++) {
  const i = samples.count;
  samples.timestampsMs[i] = 1000 + i * minuteMs + (i % 7);
  samples.values[i] = [i, 0, Math.sin(i), i === 200 ? NaN : i][Math.floor(i / 60)] ?? i / 3;
}
const disk = new SimDisk();
const kernel = new PagesKernel(loadTestModule('pages'));
const place = { startMs: 0, endMs: dayMs, level: 1, tombstoneSeq: 0, contentHashKey: new Uint8Array(16) };
const writer = new PartWriter(disk, 'part', place, kernel);
const labelBytes = encodeLabels(Labels.of({ __name__: 'load' }));
writer.add({ labelBytes, fingerprint: kernel.fingerprint(labelBytes).slice(), samples });
writer.finish();
const part = openPart(disk, 'part', kernel, new PartCaches());

function areRightAfter(change: (rollups: Rollups, field: RollupField) => void): boolean {
  return new RollupCheck({
    readRollups(position, range, field, into) {
      part.readRollups(position, range, field, into);
      change(into, field);
    },
  }).areRight(0, samples);
}

const changing =
  (wrongField: RollupField, index: number, offset: number, change: (number: number) => number) =>
  (rollups: Rollups, field: RollupField): void => {
    if (field === wrongField) rollups.numbers[index * rollupWidth + offset] = change(rollups.get(index, offset));
  };

test('right rollups pass, also if a field lacks some', () => {
  assert.ok(areRightAfter(() => {}));
  for (const lacking of rollupFields)
    assert.ok(areRightAfter((rollups, field) => rollups.keep((index) => field !== lacking || index % 2 === 1)));
});

test('a wrong value of any field is noticed, also the sign of a zero', () => {
  for (const field of rollupFields) {
    for (const offset of [rollupAt.field, rollupAt.last]) {
      for (const index of [0, 1, 2, 9]) {
        for (const change of [(value: number) => value + 2 ** -30, (value: number) => -value, () => NaN])
          assert.equal(areRightAfter(changing(field, index, offset, change)), false, `${field} ${offset} ${index}`);
      }
    }
  }
});

test('a wrong time or count is noticed, also in a rollup that only a later field has', () => {
  for (const [name, offset] of Object.entries(rollupAt)) {
    for (const step of name === 'fromMs' ? [-1] : [-1, 0.5, 1]) {
      const spoil = (field: RollupField) => changing(field, 5, offset, (number) => number + step);
      assert.equal(areRightAfter(spoil('first')), false, name);
      const spoilAlone = (rollups: Rollups, field: RollupField): void =>
        field === 'max' ? spoil('max')(rollups, field) : rollups.clear();
      assert.equal(areRightAfter(spoilAlone), false, name);
    }
  }
});

test('an hour in which a value falls must not be given as a counter', () => {
  const allTime = { startMs: -Infinity, endMs: Infinity };
  assert.ok(!areRightAfter((into, field) => field === 'counter' && part.readRollups(0, allTime, 'first', into)));
});

test('only values before the first NaN count as finite, even if a rollup claims its hour', () => {
  const check = new RollupCheck(part);
  assert.ok(check.areRight(0, samples));
  assert.equal(check.finiteCount, 180);
  const stale = new SampleBuffer(samples.count);
  stale.timestampsMs.set(samples.timestampsMs);
  stale.values.set(samples.values.with(70, NaN));
  stale.count = samples.count;
  assert.equal(check.areRight(0, stale), false);
  assert.equal(check.finiteCount, 60);
});

test('timestamps that earlier series have left in the buffer do not make right rollups wrong', () => {
  const check = new RollupCheck(part);
  assert.ok(check.areRight(0, samples));
  const reused = new SampleBuffer(2 * samples.count);
  reused.timestampsMs.fill(samples.timestampsMs[0] as number).set(samples.timestampsMs.subarray(0, samples.count));
  reused.values.set(samples.values.subarray(0, samples.count));
  reused.count = samples.count;
  assert.ok(check.areRight(0, reused));
});
