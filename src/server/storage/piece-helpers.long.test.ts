// The jobs of pieces in real helpers, which share the thread of the test: what a failure, a release and the death of a helper do.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { SimRandom } from '../../../sim/random.ts';
import { modules } from '../../../test/crash/world.ts';
import { quiet } from '../../../test/engine/piece-members.ts';
import { removeDirectory, temporaryDirectory } from '../../../test/support/processes.ts';
import { historyPaths, writeHistory } from '../../../test/support/written-history.ts';
import { mib, partitionsCount, secondMs } from '../../base/index.ts';
import { NodeDisk, SystemClock } from '../../node/index.ts';
import { createInlineChannel, type WorkerHandle } from '../../ports/index.ts';
import { filesOfPart, PieceFiles, type Reader, servePieceHelper } from '../../storage/index.ts';
import { readFile } from '../../storage/read-file.ts';
import { connectPieceHelpers, PieceHelperPool } from './piece-helpers.ts';

const directory = temporaryDirectory('helpers');
const disk = new NodeDisk(directory);
// Without a reserve, the disk counts as full.
writeFileSync(join(directory, 'reserve'), new Uint8Array(mib));
const keepAlive = setInterval(() => undefined, secondMs); // the clock's timers do not keep a process alive
after(() => {
  clearInterval(keepAlive);
  removeDirectory(directory);
});
/** Its samples are enough for two threads. */
const shape = { windowsCount: 1, seriesCount: 50, intervalMs: 15 * secondMs };
const { meta } = writeHistory(directory, shape)[0] ?? assert.fail();
const sound = historyPaths(shape)
  .flatMap(filesOfPart)
  .map((path) => readFile(disk, path));
const partitions = Uint32Array.from({ length: partitionsCount }, (_, partition) => partition);
const extent = { startMs: meta.startMs, fromMs: meta.startMs, endMs: meta.endMs, partitions };

function stage(onSpawn: (die: () => void) => void = () => {}) {
  const clock = new SystemClock();
  const errors = [] as string[];
  const log = { ...quiet, error: (event: string) => void errors.push(event) };
  const options = {
    disk,
    clock,
    log,
    modules,
    random: new SimRandom(1),
    indexMemoryBytesMax: 64 * mib,
    cacheBytesMax: mib,
  };
  let spawnedCount = 0;
  const spawn = (): WorkerHandle => {
    spawnedCount++;
    const [channel, there] = createInlineChannel();
    const { promise: ended, resolve } = Promise.withResolvers<unknown>();
    servePieceHelper(there, options);
    onSpawn(() => resolve(new Error('out of memory')));
    return { channel, ended, interrupt: () => {}, terminate: async () => there.close() };
  };
  const [ofPool, ofWorker] = createInlineChannel();
  const pool = new PieceHelperPool(ofPool, { clock, log, spawn });
  after(() => pool.close());
  const helpers = connectPieceHelpers(ofWorker, 3, { suspect: assert.fail });
  const reader = { breathe: () => new Promise(setImmediate) } as unknown as Reader;
  const files = new PieceFiles({ ...options, reader, helpers });
  const receive = (id: number, all = sound): void => {
    files.receive(
      id,
      all.map(({ length }) => length),
    );
    for (const [file, bytes] of all.entries())
      files.write(id, { file, offset: 0, sizeBytes: bytes.length }, bytes.slice());
  };
  return { files, receive, errors, spawnedCount: () => spawnedCount };
}

const unfinished = (): string[] => disk.list('parts').flatMap(({ name }) => (name.endsWith('.tmp') ? name : []));

test('two threads check one part, and it is refused for a wrong byte in the half of either', async () => {
  const { files, receive, spawnedCount } = stage();
  receive(1);
  assert.equal((await files.check(1, extent, 0)).samplesCount, meta.samplesCount);
  assert.equal(spawnedCount(), 1);
  await files.release(1);
  const pages = sound[2] ?? assert.fail();
  for (const at of [Math.floor(pages.length / 4), pages.length - 2000]) {
    receive(at, sound.with(2, pages.with(at, (pages[at] ?? 0) ^ 1)));
    await assert.rejects(files.check(at, extent, 0), { code: 'PART_CORRUPT' });
    await files.release(at);
  }
  assert.deepEqual(unfinished(), []);
});

test('if a helper dies, its piece fails, and the next one gets another helper', async () => {
  const { files, receive, errors, spawnedCount } = stage((die) => spawnedCount() === 1 && die());
  receive(1);
  await assert.rejects(files.check(1, extent, 0), { code: 'RPC_CLOSED', message: /out of memory/ });
  await files.release(1);
  receive(2);
  assert.equal((await files.check(2, extent, 0)).samplesCount, meta.samplesCount);
  await files.release(2);
  assert.deepEqual([errors, spawnedCount(), unfinished()], [['piece-worker-died'], 2, []]);
});

test('the parts of a share are copied side by side, and a release meanwhile leaves no file', async () => {
  const started = Promise.withResolvers<void>();
  const { files, receive, spawnedCount } = stage(() => started.resolve());
  const most = partitions.subarray(partitionsCount / 4);
  receive(1, [...sound, ...sound, ...sound]);
  const givenUp = assert.rejects(files.makeShare(2, 1, most), { code: 'PIECE_RELEASED' });
  await started.promise;
  await files.release(2);
  await givenUp;
  assert.equal(unfinished().length, 3);
  const sizes = await files.makeShare(3, 1, most);
  receive(
    4,
    sizes.map((sizeBytes, file) => files.read(3, { file, offset: 0, sizeBytes })),
  );
  const checked = await files.check(4, { ...extent, partitions: most }, 0);
  assert.equal(checked.samplesCount, (3 * checked.partitions.length * meta.samplesCount) / shape.seriesCount);
  assert.deepEqual([checked.directories.length, spawnedCount()], [3, 2]);
  for (const id of [1, 3, 4]) await files.release(id);
  assert.deepEqual(unfinished(), []);
});
