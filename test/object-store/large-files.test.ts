// Large objects cross to a helper process in pieces.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { kib, mib, minuteMs } from '../../src/base/index.ts';
import { DirectoryObjects } from '../../src/node/directory-objects.ts';
import { type BlockingCaller, callHere } from '../../src/node/helpers/blocking-calls.ts';
import { helperFor } from '../../src/node/helpers/helpers.ts';
import { helperBytes } from '../../src/server/common/memory-plan.ts';
import { scratchFolder } from '../scrape/support.ts';

const skip = process.platform !== 'linux' && 'SKIPPED, NOT PROVED: processes are looked at through /proc';

test('a helper that moves four objects at once stays within its share of the memory plan', { skip }, async (t) => {
  const call = helperFor('large');
  const pid = Number.parseInt(String(Buffer.from(await call(minuteMs, 'readFile', '/proc/self/stat'))));
  const ownBytes = (): number =>
    kib * Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  // Among the sources, a helper also holds the program that strips their types. The shipped one takes this much when idle.
  const idleBytes = ownBytes();
  const shippedBytes = 12 * mib;
  let peakBytes = 0;
  const watch = setInterval(() => (peakBytes = Math.max(peakBytes, ownBytes())), 5);
  t.after(() => clearInterval(watch));
  const objects = await DirectoryObjects.open(scratchFolder(), 'write', call);
  const bytes = randomBytes(16 * mib + 1);
  const move = async (key: string): Promise<void> => {
    await objects.put(key, bytes);
    assert.ok(bytes.equals(await objects.get(key)));
    assert.ok(
      bytes.subarray(15 * mib - 1).equals(await objects.get(key, { offset: 15 * mib - 1, sizeBytes: 2 * mib })),
    );
  };
  await Promise.all([...'abcd'].map(move));
  const takenBytes = shippedBytes + peakBytes - idleBytes;
  t.diagnostic(`${Math.round(takenBytes / mib)} MiB`);
  assert.ok(takenBytes < helperBytes);
});

test('an object that is replaced after each piece is read whole', async () => {
  const folder = scratchFolder();
  let version = 0;
  const replacing: BlockingCaller = (patienceMs, ...call) => {
    writeFileSync(join(folder, 'next'), Buffer.alloc(mib, ++version));
    renameSync(join(folder, 'next'), join(folder, 'key'));
    return callHere(patienceMs, ...call);
  };
  const bytes = await (await DirectoryObjects.open(folder, 'read', replacing)).get('key');
  assert.ok(Buffer.alloc(mib, version).equals(bytes));
});
