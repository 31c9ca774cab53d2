// Pieces between two real stores: what they contain, which deletes apply to them, and what damage, a full disk and crashes do.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, mib, SeededRandom } from '../../src/base/index.ts';
import { setV8Flags } from '../../src/node/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { readFile } from '../../src/storage/read-file.ts';
import { SimDisk } from '../../sim/disk.ts';
import { histogramSample, labelsOf, readAll, type Sample } from '../crash/world.ts';
import { Member, oldWindow, wholeWindow } from './piece-members.ts';

setV8Flags(true);

const timeOf = (day: number): number => oldWindow.startMs + day * dayMs + hourMs;
const samplesOf = (series: readonly number[], bits = 7n): Sample[] =>
  series.flatMap((each) => [0, 10, 20].map((day) => ({ series: each, timestampMs: timeOf(day), bits })));
const valuesOf = (samples: readonly Sample[]): Map<string, bigint> =>
  new Map(samples.map(({ series, timestampMs, bits }) => [`${series} ${timestampMs}`, bits]));
const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

async function holding(...parts: readonly (readonly Sample[])[]): Promise<Member> {
  const member = await Member.start();
  for (const samples of parts) await member.hold(samples);
  return member;
}

const partitionsOf = ({ storage }: Member, series: readonly number[]): Uint32Array =>
  Uint32Array.from(series, (each) => storage.reader.partitionOf(labelsOf(each))).sort();

test('a part goes as it is if the receiver wants all of it, and neither node writes it or a WAL record', async () => {
  const sender = await holding(samplesOf([1, 2, 3]));
  const receiver = await holding();
  const { operationsCount } = sender.disk;
  const files = await sender.make();
  assert.equal(sender.disk.operationsCount, operationsCount);
  await receiver.take(files);
  assert.deepEqual(readFile(receiver.disk, 'parts/1/pages'), readFile(sender.disk, 'parts/1/pages'));
  assert.deepEqual(await readAll(receiver), valuesOf(samplesOf([1, 2, 3])));
  assert.equal(receiver.storage.ingester.status().samplesTotal, 0);
});

test('a piece has only its partitions and its time, once, from all parts', async () => {
  const sender = await holding(samplesOf([1, 2, 3]), samplesOf([2, 3, 4]));
  const receiver = await holding();
  const extent = { ...wholeWindow, fromMs: timeOf(10), partitions: partitionsOf(sender, [1, 2, 4]) };
  const files = await sender.make(extent);
  assert.equal(files.length, 3);
  await receiver.take(files, await receiver.expect(extent));
  const wanted = samplesOf([1, 2, 4]).filter(({ timestampMs }) => timestampMs >= timeOf(10));
  assert.deepEqual(await readAll(receiver), valuesOf(wanted));
  assert.deepEqual([sender.temporaryNames, receiver.temporaryNames], [[], []]);
  assert.deepEqual(await sender.make({ ...wholeWindow, partitions: partitionsOf(sender, [9]) }), []);
});

test('a piece whose index exceeds its memory has several parts', async () => {
  const sender = await Member.start(new SimDisk(), { partIndexBytesMax: 1 });
  const receiver = await holding();
  await sender.take(await (await holding(samplesOf(numbers(9)))).make());
  const files = await sender.make({ ...wholeWindow, partitions: partitionsOf(sender, numbers(8)) });
  assert.ok(files.length > 3);
  await receiver.take(files);
  assert.deepEqual(await readAll(receiver), valuesOf(samplesOf(numbers(8))));
});

test('the parts of a piece stay on the disk of the sender while it merges them', async () => {
  const sender = await holding(samplesOf([1]), samplesOf([2]));
  const receiver = await holding();
  const piece = await sender.store.pieces.open(wholeWindow);
  const sizes = await sender.run(piece.fileSizes);
  await sender.run(sender.storage.compactor.compactNow());
  await receiver.take(await Promise.all(sizes.map((sizeBytes, file) => piece.read({ file, offset: 0, sizeBytes }))));
  assert.deepEqual(await readAll(receiver), valuesOf(samplesOf([1, 2])));
  await piece.release();
  await sender.clock.advance(1);
  assert.equal(sender.disk.list('parts').length, 1);
});

test('what deletes and drops hide at the sender is not sent, and corrected values survive the same delete at the receiver', async () => {
  const sender = await holding(samplesOf(numbers(40)));
  const receiver = await holding();
  // The two stores give the delete different numbers.
  await receiver.delete('earlier', '99');
  await sender.run(sender.store.dropPartition(partitionsOf(sender, [0])[0] ?? 0));
  await sender.run(sender.store.dropPartition(partitionsOf(sender, [99])[0] ?? 0));
  await sender.run(sender.store.dropPartition(partitionsOf(sender, [98])[0] ?? 0));
  for (const member of [sender, receiver]) await member.delete('a', '1|2');
  await sender.hold(samplesOf([2], 1n));
  await receiver.take(await sender.make());
  const expected = valuesOf([...samplesOf([2], 1n), ...samplesOf(numbers(40).slice(3))]);
  assert.deepEqual(await readAll(receiver), expected);
  await receiver.run(receiver.storage.compactor.compactNow());
  assert.deepEqual(await readAll(receiver), expected);
  // Its number here is lower than that in the sender's parts.
  await receiver.delete('later', '2');
  await receiver.run(receiver.storage.compactor.cleanDeleted());
  assert.deepEqual(await readAll(receiver), valuesOf(samplesOf(numbers(40).slice(3))));
});

test('a delete that arrives while a piece travels hides its samples, and not their corrections', async () => {
  const sender = await holding(samplesOf([1, 2, 3]));
  const receiver = await holding();
  const piece = await receiver.expect();
  const files = await sender.make();
  await receiver.delete('a', '1|2');
  await receiver.hold(samplesOf([2], 1n));
  await receiver.take(files, piece);
  const expected = valuesOf([...samplesOf([2], 1n), ...samplesOf([3])]);
  assert.deepEqual(await readAll(receiver), expected);
  await receiver.run(receiver.storage.compactor.compactNow());
  assert.deepEqual(await readAll(await Member.start(receiver.disk.afterCrash(undefined))), expected);
});

test('a delete that the store has and the cluster state still lacks hides the samples of a piece', async () => {
  const sender = await holding(samplesOf([1, 2]));
  const receiver = await holding();
  await receiver.apply('a', '1');
  await receiver.take(await sender.make());
  await receiver.delete('a', '1');
  assert.deepEqual(await readAll(receiver), valuesOf(samplesOf([2])));
});

test('a partition that was dropped here is shown again when a piece brings it back', async () => {
  const sender = await holding(samplesOf([1]));
  const receiver = await holding(samplesOf(numbers(40)));
  await receiver.run(receiver.store.dropPartition(partitionsOf(sender, [1])[0] ?? 0));
  await receiver.take(await sender.make());
  assert.deepEqual(await readAll(receiver), valuesOf(samplesOf(numbers(40))));
});

const histograms = countingHistograms(new SeededRandom(1), 3, 9).map((each, day) =>
  histogramSample(5, timeOf(day), each),
);

test('histograms come along', async () => {
  const sender = await holding([...histograms, ...samplesOf([1, 2])]);
  const receiver = await holding();
  await receiver.take(await sender.make());
  assert.deepEqual(await readAll(receiver), await readAll(sender));
});

test('a piece with a wrong byte anywhere is refused, and leaves nothing', async () => {
  const sender = await holding([...histograms, ...samplesOf([1, 2])]);
  const receiver = await holding();
  const files = await sender.make();
  for (const [index, file] of files.entries()) {
    for (let at = 0; at < file.length; at += 23) {
      // Zeros may be padding between blocks, which nothing reads.
      if (file[at] === 0) continue;
      const damaged = files.with(index, file.with(at, (file[at] ?? 0) ^ 1));
      await assert.rejects(receiver.take(damaged), { code: 'PART_CORRUPT' }, `file ${index}, byte ${at}`);
    }
  }
  assert.deepEqual(receiver.disk.list('parts'), []);
});

test('a piece with other partitions or times than were asked for is refused', async () => {
  const sender = await holding(samplesOf([1, 2]));
  const receiver = await holding();
  const files = await sender.make();
  const others = [
    { partitions: partitionsOf(sender, [1]) },
    { fromMs: timeOf(1) },
    { endMs: oldWindow.startMs + 8 * dayMs },
  ];
  for (const other of others) {
    await assert.rejects(receiver.take(files, await receiver.expect({ ...wholeWindow, ...other })), {
      code: 'PIECE_INVALID',
    });
  }
  await assert.rejects(receiver.take(files.slice(1)), { code: 'PIECE_INVALID' });
  await assert.rejects(sender.make({ ...wholeWindow, endMs: oldWindow.endMs - 1 }), { code: 'PIECE_INVALID' });
  assert.deepEqual(receiver.disk.list('parts'), []);
});

test('a piece is refused before its first byte if it would take the room of the WAL', async () => {
  const receiver = await holding();
  receiver.disk.capacityBytes = 20 * mib;
  const first = await receiver.expect();
  const second = await receiver.expect();
  await first.begin([1, 1, 10 * mib]);
  await assert.rejects(second.begin([1, 1, 6 * mib]), { code: 'DISK_FULL' });
  await Promise.all([first.release(), second.release()]);
  await (await receiver.expect()).begin([1, 1, 6 * mib]);
});

test('after a crash or a failure at any disk operation, each part of a piece is whole or absent, and nothing is left over', async () => {
  const sender = await holding(samplesOf([1, 2]), histograms);
  const files = await sender.make();
  const all = await readAll(sender);
  const own = samplesOf([3]);
  for (const kind of ['crash', 'io', 'full'] as const) {
    for (let step = 1, isHit = true; isHit; step++) {
      const receiver = await holding(own);
      const atOperation = receiver.disk.operationsCount + step;
      receiver.disk.fault = { atOperation, kind };
      const isTaken = await receiver.take(files).then(
        () => true,
        () => false,
      );
      isHit = receiver.disk.operationsCount >= atOperation;
      const what = `${kind} at step ${step}`;
      const next = await Member.start(receiver.disk.afterCrash(new SeededRandom(step)));
      const found = await readAll(next);
      assert.deepEqual(next.temporaryNames, [], what);
      // A start uses a sound part that MANIFEST does not name.
      const kept = [...valuesOf(own), ...[...all].filter(([key]) => isTaken || found.has(key))];
      assert.deepEqual(found, new Map(kept), what);
      assert.ok([0, 3, 6, 9].includes(found.size - own.length), what);
      await next.take(files);
      assert.deepEqual(await readAll(next), new Map([...valuesOf(own), ...all]), what);
    }
  }
});

test('a piece stays if MANIFEST has lost its commit', async () => {
  const sender = await holding(samplesOf([1]));
  const receiver = await holding();
  const before = receiver.disk.afterCrash(undefined);
  await receiver.take(await sender.make());
  const disk = receiver.disk.afterCrash(undefined);
  for (const { name } of before.list('.').filter((entry) => entry.name.startsWith('MANIFEST'))) {
    disk.removeFile(name);
    disk.open(name, 'create').write(readFile(before, name), 0);
  }
  assert.deepEqual(await readAll(await Member.start(disk)), valuesOf(samplesOf([1])));
});

test('the days of a restore are merged when their window is complete, or when the restore has paused for an hour', async () => {
  for (const lastDay of [0, 1]) {
    const receiver = await holding();
    for (let day = 20; day >= lastDay; day--) {
      assert.equal(receiver.disk.list('parts').length, 20 - day);
      const sender = await holding([{ series: 1, timestampMs: timeOf(day), bits: 7n }]);
      await receiver.restore(await sender.make(), timeOf(day) - hourMs);
      await receiver.clock.advance(hourMs / 2);
    }
    assert.equal(receiver.disk.list('parts').length, lastDay === 0 ? 1 : 20);
    await receiver.clock.advance(hourMs);
    assert.equal(receiver.disk.list('parts').length, 1);
  }
});
