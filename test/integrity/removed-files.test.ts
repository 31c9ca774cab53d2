// Somebody removes files of a running node. Whatever it acknowledges afterwards is there after a restart.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { body, openWorld, readAll, startMs, type World } from '../crash/world.ts';
import { restarted } from './unflushed.ts';

const write = ({ storage, clock }: World, index: number): Promise<unknown> =>
  clock.runUntil(storage.ingester.write(body([{ series: index % 2, timestampMs: startMs - index, bits: 1n }])));

for (const [what, remove] of Object.entries({
  'the folder of the WAL': (disk: SimDisk) => disk.removeTree('log'),
  'the files of the WAL': (disk: SimDisk) => disk.list('log').forEach(({ name }) => disk.removeFile(`log/${name}`)),
})) {
  test(`without ${what}, one write is refused, and the next ones last`, async () => {
    const world = await openWorld(new SimDisk());
    await write(world, 0);
    remove(world.disk);
    await assert.rejects(write(world, 1), { code: 'LOG_FAILED' });
    await world.clock.advance(2000);
    await write(world, 2);
    const found = await readAll(await restarted(world));
    assert.ok(found.has(`0 ${startMs - 2}`));
    assert.deepEqual(world.fatal, []);
  });
}

for (const [what, remove] of Object.entries({
  'without MANIFEST': (disk: SimDisk): void => disk.removeFile('MANIFEST'),
  'in another directory': (disk: SimDisk): void => void (disk.identityText = 'mounted over it'),
})) {
  test(`${what}, the node acknowledges nothing, and ends`, async () => {
    const world = await openWorld(new SimDisk());
    await write(world, 0);
    remove(world.disk);
    await world.clock.advance(500);
    for (const index of [1, 2]) await assert.rejects(write(world, index), { code: 'LOG_FAILED' });
    assert.match(String(world.fatal[0]), /DATA_REMOVED/);
  });
}
