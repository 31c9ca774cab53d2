// This version reads what each release wrote, and finds in it what the release found (README.md).
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { present } from '../../../src/base/index.ts';
import { ClusterState } from '../../../src/cluster/cluster-state/index.ts';
import { RestingHorizon } from '../../../src/storage/retention/resting.ts';
import { StateFiles } from '../../../src/storage/state/state-files.ts';
import { answersOf } from './directory.ts';
import { loadDisk } from './disk-files.ts';
import { stateOf } from './member.ts';
import { examples } from './messages.ts';

const versions = readdirSync(import.meta.dirname).filter((name) => /^\d+\.\d+\.\d+$/.test(name));
assert.ok(versions.length > 0);

for (const version of versions) {
  const folder = join(import.meta.dirname, version);
  const recorded = (name: string): Record<string, unknown> =>
    JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8')) as Record<string, unknown>;

  suite(`what release ${version} wrote`, () => {
    test('a data directory gives the same answers', async () => {
      assert.deepEqual(await answersOf(loadDisk(join(folder, 'node'))), recorded('node'));
    });

    test('it also does after this version has flushed and merged it', async () => {
      assert.deepEqual(await answersOf(loadDisk(join(folder, 'node')), true), recorded('node'));
    });

    test('the state of retention says how long samples have been expired', () => {
      const files = new StateFiles(loadDisk(join(folder, 'node')), assert.ifError, '.');
      const bytes = present(files.load('retention'), 'the state of retention');
      const resting = RestingHorizon.decode(bytes);
      assert.equal(new Date(resting.latestMs ?? 0).toISOString().slice(0, 10), '2024-03-04');
      assert.deepEqual(resting.encode(), bytes);
    });

    test('the state files of a member say the same, and its cluster state is written back unchanged', () => {
      const disk = loadDisk(join(folder, 'member'));
      assert.deepEqual(stateOf(disk), recorded('member'));
      const record = present(new StateFiles(disk, assert.ifError).load('record'), 'the cluster state');
      assert.deepEqual(ClusterState.decode(record).encode(), record);
    });

    for (const [name, hex] of Object.entries(recorded('messages'))) {
      test(`${name}: read, and written with the same bytes`, () => {
        const { value, read, write } = present(examples[name], name);
        assert.deepEqual(read(Uint8Array.from(Buffer.from(String(hex), 'hex'))), value);
        assert.equal(Buffer.from(write()).toString('hex'), hex);
      });
    }
  });
}
