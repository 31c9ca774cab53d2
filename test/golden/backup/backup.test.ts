// Version 1 of docs/formats/backup.md: a backup of three days, and a call. TIMBALA_WRITE_GOLDEN=1 writes the files.
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  chooseBackup,
  Comparison,
  encodeShareMessage,
  SavedOrigin,
  spanName,
  verifyBackup,
} from '../../../src/backup/index.ts';
import { borderMs, scratch, TestOrigin } from '../../fixtures/backup/origin.ts';
import { dayMs } from '../../../src/base/index.ts';
import { Matcher } from '../../../src/model/index.ts';
import { openObjectStore } from '../../../src/node/index.ts';
import { parseCall } from '../../../src/server/backups/parse-call.ts';

const url = join(import.meta.dirname, 'v1');
const callFile = join(import.meta.dirname, 'call');
const origin = new TestOrigin().fill([-1, 2, 3]);
origin.cleanUntilMs = borderMs + 3.3 * dayMs;
origin.deletes = [{ id: 'd', selectors: [[new Matcher('job', '=~', 'c.*')]], startMs: -Infinity, endMs: 5 }];

const span = { startMs: borderMs, endMs: borderMs + dayMs, fromMs: borderMs, topology: 't' };
const times = { startMs: -Infinity, endMs: Infinity };
const choice = { selectors: [], ...times, withOwnMetrics: true, seenDeletes: ['d'], skippedDeletes: origin.deletes };
const call = { kind: 'sift', job: '0'.repeat(32), members: ['a'], span, choice };

if (process.env['TIMBALA_WRITE_GOLDEN'] === '1') {
  rmSync(url, { recursive: true, force: true });
  await origin.backUp(await openObjectStore({ url }, 'write'));
  writeFileSync(callFile, encodeShareMessage({ value: call, bytes: Uint8Array.of(7) }));
}

test('the golden backup verifies, and has the samples, deletes and metadata that were saved', async () => {
  const objects = await openObjectStore({ url }, 'read');
  const list = await chooseBackup(objects, undefined);
  assert.deepEqual(await verifyBackup(objects, list, scratch()), { faults: [], samplesCount: 33 });
  assert.deepEqual(
    list.spans.map((each) => `${spanName(each)} ${each.totals?.all.samplesCount} ${each.totals?.own.samplesCount}`),
    [
      '2026-01-30T08 undefined undefined',
      '2026-01-30T06 undefined undefined',
      '2026-01-30T00 3 1',
      '2026-01-29 12 4',
      '2026-01-26 12 4',
    ],
  );
  assert.deepEqual([list.origin, list.deletes, list.retainedFromMs], [origin.id, origin.deletes, -Infinity]);
  const saved = new SavedOrigin(objects, list);
  assert.deepEqual(await saved.metadata(), await origin.metadata());
  assert.deepEqual(await (await Comparison.prepare([origin, saved], times, scratch())).days(), []);
});

test('the golden call is read, and written with the same bytes', () => {
  const bytes = new Uint8Array(readFileSync(callFile));
  assert.deepEqual(parseCall(bytes), { call, bytes: Uint8Array.of(7) });
  assert.deepEqual(encodeShareMessage({ value: call, bytes: Uint8Array.of(7) }), bytes);
});
