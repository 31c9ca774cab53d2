// State files, as the release that has added them first wrote them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { decisions, nameOfStore, SeenLives } from '../../../src/cluster/index.ts';
import type { Log } from '../../../src/ports/index.ts';
import { parseConfig } from '../../../src/server/common/config.ts';
import { logRetentionChange } from '../../../src/server/storage/retention-log.ts';
import { StateFiles } from '../../../src/storage/index.ts';
import { loadDisk } from '../releases/disk-files.ts';

const folder = join(import.meta.dirname, 'files');

test('the mark of a clone counts for its store, and for no other', async () => {
  const files = new StateFiles(loadDisk(folder), assert.ifError);
  const loadState = async (name: string): Promise<Uint8Array | undefined> => files.load(name);
  await assert.rejects(nameOfStore({ id: '0123456789abcdef'.repeat(2), loadState }), /CLUSTER_CLONE/);
  assert.equal(await nameOfStore({ id: 'f'.repeat(32), loadState }), undefined);
});

test('the last --retention is known', () => {
  const previous: unknown[] = [];
  const info: Log['info'] = (_event, fields) => void previous.push(fields?.['previous']);
  const log: Log = { debug: info, info, warn: info, error: info, child: () => log };
  logRetentionChange(parseConfig({ retention: '1y' }, 'box'), loadDisk(folder), log);
  assert.deepEqual(previous, ['5y,500GB']);
});

test('the positions that peers have not checked are read apart from what was seen of others', () => {
  const entries = ['0273310764', '013f000a', '023f6200ffffffffffffff0f'];
  const content = Buffer.from(`03${entries.join('')}`, 'hex');
  const seen = new SeenLives(decisions);
  const unchecked = seen.load(content);
  assert.deepEqual(Object.fromEntries(unchecked.bounds), { '': 10, b: Number.MAX_SAFE_INTEGER });
  assert.equal(seen.note('s1', { id: 8, startPosition: 99, position: 99 }), false);
  assert.deepEqual(Buffer.from(seen.encode(() => true, unchecked)), content);
});

test('the members that must check a start are kept in the file of lives', () => {
  const content = Buffer.from('010221610000', 'hex');
  const seen = new SeenLives(decisions);
  const unchecked = seen.load(content);
  assert.deepEqual(unchecked.earlier, ['a']);
  assert.deepEqual(Buffer.from(seen.encode(() => true, unchecked)), content);
});
