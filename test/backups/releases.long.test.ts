// The data directory that each release wrote is merged, backed up and restored, without any check finding fault with it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run } from '../config/support.ts';
import { startTestNode } from '../fixtures/server/node.ts';
import { answersOf } from '../golden/releases/directory.ts';
import { loadDisk } from '../golden/releases/disk-files.ts';
import { Scratch } from '../rules/support.ts';
import { releaseVersions } from '../support/last-release.ts';

const scratch = new Scratch();

// The first release has no golden data.
for (const version of releaseVersions.slice(1)) {
  test(`a backup of what ${version} wrote gives its answers`, async () => {
    const folder = join(import.meta.dirname, '../golden/releases', version);
    const disk = loadDisk(join(folder, 'node'));
    await answersOf(disk, true);
    const [source, target] = [
      await startTestNode(disk, { retention: '100y' }),
      await startTestNode(undefined, { retention: '100y' }),
    ];
    try {
      await Promise.all([source.node.ready, target.node.ready]);
      const place = join(scratch.directory, version);
      assert.doesNotMatch(await run(`backup --to=${place}`, source), /failed/);
      assert.doesNotMatch(await run(`restore --from=${place}`, target), /failed/);
      assert.deepEqual([source.log.lines, target.log.lines], [[], []]);
    } finally {
      await Promise.all([source.node.close(), target.node.close()]);
    }
    assert.deepEqual(await answersOf(target.disk), JSON.parse(readFileSync(join(folder, 'node.json'), 'utf8')));
  });
}
