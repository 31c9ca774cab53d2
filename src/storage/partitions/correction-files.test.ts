import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { Matcher } from '../../model/index.ts';
import type { PartEntry, PartitionDrop, Tombstone } from '../manifest/manifest-edit.ts';
import { readFile } from '../read-file.ts';
import { Deletions } from '../reader/deletions.ts';
import { encodeSelectors } from '../selectors.ts';
import { settled } from '../tombstones.ts';
import { DigestSums } from './correction.ts';
import { type CorrectedGroup, CorrectionFiles } from './correction-files.ts';
import { groupsOf } from './part-groups.ts';

const goldenUrl = new URL('../../../test/golden/corrections/version-1.hex', import.meta.url);
const window = { level: 0, startMs: 0, endMs: 7_200_000, minTimeMs: 10, maxTimeMs: 900 };
const main: PartEntry = { ...window, id: 7, seriesCount: 30, samplesCount: 900, sizeBytes: 5000, tombstoneSeq: 1 };
const late: PartEntry = { ...window, id: 9, seriesCount: 1, samplesCount: 2, sizeBytes: 800, tombstoneSeq: 4 };
const drop: PartitionDrop = { seq: 4, partitions: Uint16Array.of(3, 500) };
const rule = { id: 'a1', selectors: encodeSelectors([[new Matcher('job', '=', 'old')]]) };
const tombstone: Tombstone = { seq: 3, startMs: 0, endMs: 20, fingerprints: new Uint8Array(0), rule };
const digests = new Map([
  [0, { samplesCount: 1, sum: 5n }],
  [258, { samplesCount: 2 ** 40, sum: (1n << 127n) + 1n }],
  [65_535, { samplesCount: 3, sum: 1n << 64n }],
]);

function corrected(parts = [main, late], tombstones = [tombstone], drops = [drop]): CorrectedGroup {
  const [group = assert.fail()] = groupsOf(parts);
  return { group, deletions: new Deletions({ tombstones, drops }), open: () => assert.fail('no index is needed') };
}

function saved(): { disk: SimDisk; files: CorrectionFiles } {
  const disk = new SimDisk();
  const files = new CorrectionFiles(disk);
  const sums = new DigestSums();
  for (const [partition, digest] of digests) sums.add(partition, digest);
  files.save(corrected(), sums);
  return { disk, files };
}

test('a correction is written as the golden file, and read back', () => {
  const { disk, files } = saved();
  assert.equal(Buffer.from(readFile(disk, 'corrections/7')).toString('hex'), readFileSync(goldenUrl, 'utf8').trim());
  const stored = files.find(corrected());
  for (const [partition, digest] of digests) assert.deepEqual(stored?.of(partition), digest);
  assert.deepEqual(stored?.of(257), { samplesCount: 0, sum: 0n });
});

test('a correction is only used for the parts, deletes and drops that it was computed from', () => {
  const { files } = saved();
  const others = {
    'a part is gone': corrected([main]),
    'a part has come': corrected([main, late, { ...late, id: 10 }]),
    'another part has the id': corrected([main, { ...late, samplesCount: 3 }]),
    'the delete is lost': corrected(undefined, []),
    'another delete has the number': corrected(undefined, [{ ...tombstone, endMs: 21 }]),
    'the drop is lost': corrected(undefined, undefined, []),
  };
  for (const [change, other] of Object.entries(others)) assert.equal(files.find(other), undefined, change);
  const same = {
    'the delete is settled': corrected(undefined, [settled(tombstone)]),
    'a delete was noted': corrected([{ ...main, tombstoneSeq: 2 }, late]),
    'a drop applies to all parts': corrected(undefined, undefined, [drop, { ...drop, seq: 5 }]),
  };
  for (const [change, other] of Object.entries(same)) assert.ok(files.find(other), change);
});
