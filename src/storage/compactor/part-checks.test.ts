import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, TimbalaError } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { SimRandom } from '../../../sim/random.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { Labels } from '../../model/index.ts';
import { bitsOf, sourceOf, writeTestPart } from '../../../test/fixtures/storage/parts.ts';
import { PartChecks } from './part-checks.ts';

const log: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  child: () => log,
};

interface World {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly parts: Map<number, PartEntry>;
  readonly checks: PartChecks;
  readonly damaged: number[];
}

const series = Array.from({ length: 20 }, (_, i) => ({
  labels: Labels.of({ series: String(i) }),
  samples: Array.from({ length: 50 }, (_unused, k) => [k * minuteMs, bitsOf(i * k)] as const),
}));

function open(partsCount: number, sizeBytes: number): World {
  const clock = new SimClock(0);
  const disk = new SimDisk();
  disk.makeDirectory('parts');
  const parts = new Map<number, PartEntry>();
  const zero = { level: 0, startMs: 0, endMs: 1, minTimeMs: 0, maxTimeMs: 0 };
  for (let id = 1; id <= partsCount; id++) {
    writeTestPart(disk, `parts/${id}`, { startMs: 0, endMs: 2 * hourMs }, sourceOf(series));
    parts.set(id, { ...zero, id, seriesCount: 20, samplesCount: 1, sizeBytes, tombstoneSeq: 0 });
  }
  const damaged: number[] = [];
  const onChange = (): void => void damaged.push(...checks.unreadable.list().map(({ id }) => id));
  const pages = loadTestModule('pages');
  const checks: PartChecks = new PartChecks({
    disk,
    clock,
    random: new SimRandom(1),
    log,
    pages,
    parts: () => parts,
    onChange,
  });
  return { clock, disk, parts, checks, damaged };
}

test('each part is read once a month, and checks of large parts are spread over the month', async () => {
  // With 100 GB each, the three parts take the whole month.
  const { clock, checks, damaged } = open(3, 1e11);
  await clock.advance(dayMs);
  assert.equal(checks.totals.parts, 1);
  await clock.advance(15 * dayMs);
  assert.equal(checks.totals.parts, 2);
  await clock.advance(14.5 * dayMs);
  assert.equal(checks.totals.parts, 4, 'the first one again');
  assert.deepEqual(damaged, []);
  checks.close();
});

test('a part written after the start is checked a month later', async () => {
  const { clock, disk, parts, checks } = open(1, 1000);
  await clock.advance(hourMs);
  assert.equal(checks.totals.parts, 1);
  writeTestPart(disk, 'parts/2', { startMs: 0, endMs: 2 * hourMs }, sourceOf(series));
  parts.set(2, { ...(parts.get(1) as PartEntry), id: 2 });
  await clock.advance(29 * dayMs);
  assert.equal(checks.totals.parts, 1);
  await clock.advance(2 * dayMs);
  assert.equal(checks.totals.parts, 3);
  checks.close();
});

test('a suspect part is checked at once; sound parts are not reported, and removed ones are skipped', async () => {
  const { clock, disk, parts, checks, damaged } = open(3, 1e11);
  await clock.advance(hourMs);
  checks.suspect(3);
  await clock.advance(1000);
  assert.equal(checks.totals.parts, 2);
  const file = disk.open('parts/2/pages', 'write');
  file.write(Uint8Array.of(1, 2, 3, 4), 20);
  parts.delete(3);
  for (const id of [2, 3, 4]) checks.suspect(id);
  await clock.advance(1000);
  assert.deepEqual(damaged, [2]);
  checks.suspect(2);
  await clock.advance(1000);
  assert.deepEqual(damaged, [2], 'told once');
  assert.equal(checks.totals.damaged, 1);
  checks.close();
});

test('a part that the operating system refuses to read does not count as damaged and is checked again later', async () => {
  const { clock, disk, checks, damaged } = open(2, 1e11);
  const openFile = disk.open.bind(disk);
  disk.open = () => {
    throw new TimbalaError('DISK_UNAVAILABLE', 'too many open files');
  };
  checks.suspect(2);
  await clock.advance(1000);
  assert.deepEqual([checks.totals.parts, checks.isSuspect(2)], [0, true], 'no merge touches it before it was read');
  disk.open = openFile;
  await clock.advance(2 * minuteMs);
  assert.deepEqual([checks.isSuspect(2), damaged, checks.totals.damaged], [false, [], 0]);
  assert.ok(checks.totals.parts > 0);
  checks.close();
});
