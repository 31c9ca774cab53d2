// The state files that version 0.3.0 has added, as it first wrote them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { nameOfStore } from '../../../src/cluster/index.ts';
import type { Log } from '../../../src/ports/index.ts';
import { parseConfig } from '../../../src/server/config.ts';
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
