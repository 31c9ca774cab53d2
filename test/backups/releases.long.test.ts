// What releases wrote is backed up and restored without any check finding fault with it, and their own backups stay usable.
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { SimDisk } from '../../sim/disk.ts';
import { run } from '../config/support.ts';
import { startTestNode } from '../fixtures/server/node.ts';
import { answersOf } from '../golden/releases/directory.ts';
import { loadDisk, recorded, releasesWith } from '../golden/releases/disk-files.ts';
import { Scratch } from '../rules/support.ts';

const scratch = new Scratch();

/** Runs a command against a node on this disk. */
async function runOn(disk: SimDisk | undefined, line: string): Promise<{ output: string; disk: SimDisk }> {
  const started = await startTestNode(disk, { retention: '100y' });
  try {
    await started.node.ready;
    const output = await run(line, started);
    assert.deepEqual(started.log.lines, []);
    return { output, disk: started.disk };
  } finally {
    await started.node.close();
  }
}

async function assertRestores(location: string, folder: string): Promise<void> {
  assert.match(await run(`backup verify --read --from=${location}`), /are those that were saved/);
  const { output, disk } = await runOn(undefined, `restore --from=${location}`);
  assert.doesNotMatch(output, /failed/);
  assert.deepEqual(await answersOf(disk), recorded(folder, 'node'));
}

for (const { version, folder } of releasesWith('node')) {
  test(`a backup of what ${version} wrote gives its answers`, async () => {
    const disk = loadDisk(join(folder, 'node'));
    const location = join(scratch.directory, version);
    await answersOf(disk, true);
    assert.match((await runOn(disk, `backup --to=${location}`)).output, /is complete/);
    await assertRestores(location, folder);
  });
}

for (const { version, folder } of releasesWith('backup')) {
  test(`a backup that ${version} made is restored, and its owner continues it, but a copy does not`, async () => {
    const disk = loadDisk(join(folder, 'backup/node'));
    const location = join(scratch.directory, `by-${version}`);
    cpSync(join(folder, 'backup/location'), location, { recursive: true });
    await assertRestores(location, folder);
    await answersOf(disk);
    const copy = disk.afterCrash(undefined);
    copy.identityText = 'another directory';
    assert.match((await runOn(copy, `backup --to=${location}`)).output, /BACKUP_OTHER_OWNER: .* is a copy/);
    assert.match((await runOn(disk, `backup --to=${location}`)).output, /is complete/);
    const keepsNewest = '--keep-all=0 --keep-daily=0 --keep-monthly=0';
    assert.match(await run(`backup prune --from=${location} ${keepsNewest}`), /Removed 1 backup/);
    await assertRestores(location, folder);
  });
}
