import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { testSeeds } from '../../../test/support/seeds.ts';
import { SeededRandom, secondMs } from '../../base/index.ts';
import type { Clock, Random } from '../../ports/index.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { decodeSegmentHeader, frameHeaderBytes, frameTypes, segmentHeaderBytes } from './frame.ts';
import { GenerationReader, listSegments } from './log-reader.ts';
import { LogWriter } from './log-writer.ts';
import { keepDamaged, missingSegments, noteProgress, removeSegment } from './segment-notes.ts';

/** Timers fire at once. Only those that update headers never do, because a process may end before. */
const clock: Clock = {
  nowMs: () => 0,
  monotonicMs: () => 0,
  setTimer: (delayMs, callback) => {
    if (delayMs < secondMs) queueMicrotask(callback);
    return { cancel: () => undefined };
  },
};

function seeded(seed: number): Random {
  const random = new SeededRandom(seed);
  return {
    float: () => random.float(),
    fill: (target) => {
      for (let i = 0; i < target.length; i++) target[i] = random.below(256);
    },
  };
}

interface Made {
  readonly disk: SimDisk;
  readonly writer: LogWriter;
  readonly fatal: unknown[];
  readonly failed: number[];
}

function makeLog(disk = new SimDisk(), segmentBytesMax = 1 << 20, lingerMs = 1): Made {
  const fatal: unknown[] = [];
  const failed: number[] = [];
  disk.makeDirectory('log');
  disk.syncDirectory('.');
  const writer = new LogWriter({
    disk,
    clock,
    random: seeded(1),
    ingester: 0,
    segmentBytesMax,
    lingerMs,
    onFatal: (error) => fatal.push(error),
    onGenerationFailed: (generation) => failed.push(generation),
  });
  return { disk, writer, fatal, failed };
}

const payload = (text: string): Uint8Array => new TextEncoder().encode(text);

interface Read {
  readonly texts: string[];
  readonly damage: string[];
}

function readBack(disk: SimDisk, generation: number): Read {
  const reader = new GenerationReader(disk, 0, generation, listSegments(disk, 0));
  const texts: string[] = [];
  for (let frame = reader.next(); frame; frame = reader.next()) {
    if (frame.type !== frameTypes.end) texts.push(new TextDecoder().decode(frame.payload));
  }
  return { texts, damage: reader.damage.map(({ kind, file, offset }) => `${kind} ${file} ${offset}`) };
}

function flipByte(disk: SimDisk, path: string, offset: number): void {
  const file = disk.open(path, 'write');
  const byte = new Uint8Array(1);
  file.read(byte, offset);
  file.write(new Uint8Array([(byte[0] ?? 0) ^ 0x40]), offset);
  file.sync();
}

suite('WAL', () => {
  test('frames are read back in order, over segments and generations', async () => {
    const { disk, writer } = makeLog(undefined, 200);
    writer.beginGeneration(7);
    const first = Array.from({ length: 20 }, (_, i) => `frame ${i}`);
    for (const text of first) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    await writer.endGeneration();
    writer.beginGeneration(8);
    writer.append(frameTypes.samples, payload('next'));
    await writer.commit();
    assert.ok(listSegments(disk, 0).length > 4);
    assert.deepEqual(readBack(disk, 7), { texts: first, damage: [] });
    assert.deepEqual(readBack(disk, 8), { texts: ['next'], damage: [] });
  });

  test('a group stops waiting when it has as many writers as the one before', async () => {
    const { writer } = makeLog(undefined, undefined, secondMs);
    writer.beginGeneration(1);
    const write = (): Promise<void> => {
      writer.append(frameTypes.samples, payload('frame'));
      return writer.commit();
    };
    await Promise.all([write(), write()]);
    const first = write();
    await nextTurn();
    assert.equal(writer.commitsTotal, 1);
    await Promise.all([first, write()]);
    assert.equal(writer.commitsTotal, 2);
  });

  test('requests that arrive while a group is being written share the next sync', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    disk.trace = [];
    const done: Promise<void>[] = [];
    for (let i = 0; i < 10; i++) {
      writer.append(frameTypes.samples, payload(`${i}`));
      done.push(writer.commit());
      if (i % 5 === 0) await Promise.resolve();
    }
    await Promise.all(done);
    const syncs = disk.trace.filter((line) => line.startsWith('sync'));
    assert.ok(syncs.length <= 3, disk.trace.join('\n'));
    assert.equal(writer.pendingBytes, 0);
    assert.equal(readBack(disk, 1).texts.length, 10);
  });

  test('an acknowledged frame survives every crash, and no incomplete frame is returned', async () => {
    for (let crashAt = 1; crashAt < 60; crashAt++) {
      const disk = new SimDisk();
      const acknowledged: string[] = [];
      const appended: string[] = [];
      try {
        const { writer } = makeLog(disk, 300);
        disk.fault = { atOperation: crashAt, kind: 'crash' };
        writer.beginGeneration(1);
        for (let i = 0; i < 12; i++) {
          const texts = [`${i}a`, `${i}b`.repeat(40)];
          for (const text of texts) writer.append(frameTypes.samples, payload(text));
          appended.push(...texts);
          await writer.commit();
          acknowledged.push(...texts);
        }
      } catch (error) {
        assert.ok(disk.crashed, String(error));
      }
      for (const seed of testSeeds(20)) {
        const after = disk.afterCrash(new SeededRandom(seed * 1000 + crashAt));
        if (!after.exists('log')) continue;
        const { texts, damage } = readBack(after, 1);
        assert.deepEqual(texts.slice(0, acknowledged.length), acknowledged, `crash at ${crashAt}, seed ${seed}`);
        assert.deepEqual(texts, appended.slice(0, texts.length));
        assert.ok(
          damage.every((line) => line.startsWith('torn-tail')),
          damage.join(),
        );
        assert.deepEqual(readBack(after, 1), { texts, damage }, 'reading changes nothing');
      }
    }
  });

  test('damage to a frame that a later one shows to be durable is corruption, and the rest is kept', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    for (const text of ['one', 'two', 'three', 'four']) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    const second = segmentHeaderBytes + frameHeaderBytes + 3;
    flipByte(disk, 'log/1-0-0', second + frameHeaderBytes + 1);
    assert.deepEqual(readBack(disk, 1), { texts: ['one', 'three', 'four'], damage: [`corrupt log/1-0-0 ${second}`] });
  });

  test('damage at the very end is a torn tail, unless the next generation shows that it was durable', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    for (const text of ['one', 'two']) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    const second = segmentHeaderBytes + frameHeaderBytes + 3;
    const before = disk.afterCrash(undefined);
    flipByte(before, 'log/1-0-0', second + frameHeaderBytes);
    assert.deepEqual(readBack(before, 1), { texts: ['one'], damage: [`torn-tail log/1-0-0 ${second}`] });
    writer.beginGeneration(2);
    const later = disk.afterCrash(undefined);
    flipByte(later, 'log/1-0-0', second + frameHeaderBytes);
    assert.deepEqual(readBack(later, 1), { texts: ['one'], damage: [`corrupt log/1-0-0 ${second}`] });
  });

  test('a later run of the process proves nothing about the torn tail of an earlier one', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    writer.append(frameTypes.samples, payload('one'));
    await writer.commit();
    flipByte(disk, 'log/1-0-0', segmentHeaderBytes + 2);
    const { writer: nextRun } = makeLog(disk);
    nextRun.beginGeneration(2);
    for (const text of ['two', 'three']) {
      nextRun.append(frameTypes.samples, payload(text));
      await nextRun.commit();
    }
    assert.deepEqual(readBack(disk, 1).damage, [`torn-tail log/1-0-0 ${segmentHeaderBytes}`]);
    assert.deepEqual(readBack(disk, 2).texts, ['two', 'three']);
  });

  test('a missing segment in the middle is corruption', async () => {
    const { disk, writer } = makeLog(undefined, 100);
    writer.beginGeneration(1);
    for (const text of ['one', 'two', 'three', 'four', 'five', 'six']) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    disk.removeFile('log/1-0-1');
    const { texts, damage } = readBack(disk, 1);
    assert.equal(damage.length, 1);
    assert.match(damage[0] ?? '', /^corrupt log\/1-0-2 48$/);
    assert.equal(texts[0], 'one');
    assert.equal(texts.at(-1), 'six');
  });

  test('a failed write ends the generation and fails its waiting frames, but acknowledged frames stay', async () => {
    const { disk, writer, failed, fatal } = makeLog();
    writer.beginGeneration(1);
    writer.append(frameTypes.samples, payload('kept'));
    await writer.commit();
    disk.fault = { atOperation: disk.operationsCount + 1, kind: 'full' };
    writer.append(frameTypes.samples, payload('lost'));
    const first = writer.commit();
    await assert.rejects(first, { code: 'DISK_FULL' });
    assert.deepEqual([failed, fatal], [[1], []]);
    assert.throws(() => writer.append(frameTypes.samples, payload('x')), { code: 'LOG_FAILED' });
    writer.beginGeneration(2);
    writer.append(frameTypes.samples, payload('again'));
    await writer.commit();
    assert.deepEqual(readBack(disk, 1).texts, ['kept']);
    assert.deepEqual(readBack(disk, 2).texts, ['again']);
    assert.equal(writer.pendingBytes, 0);
  });

  test('a failed sync is fatal, and no later frame is acknowledged', async () => {
    const { disk, writer, fatal } = makeLog();
    writer.beginGeneration(1);
    disk.fault = { atOperation: disk.operationsCount + 2, kind: 'io' };
    writer.append(frameTypes.samples, payload('a'));
    await assert.rejects(writer.commit(), { code: 'LOG_SYNC_FAILED' });
    assert.equal(fatal.length, 1);
    assert.throws(() => writer.append(frameTypes.samples, payload('b')), { code: 'LOG_SYNC_FAILED' });
  });

  test('any flipped byte and any truncation is noticed, and frames are returned whole or not at all', async () => {
    const { disk, writer } = makeLog(undefined, 400);
    writer.beginGeneration(3);
    const texts = Array.from({ length: 10 }, (_, i) => `${i}`.repeat(30));
    for (const text of texts) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    await writer.endGeneration();
    const segments = listSegments(disk, 0);
    await fc.assert(
      fc.property(fc.nat(segments.length - 1), fc.nat(460), fc.boolean(), (index, offset, truncate) => {
        const damaged = disk.afterCrash(undefined);
        const path = segments[index]?.path ?? '';
        const file = damaged.open(path, 'write');
        if (offset >= file.sizeBytes()) return;
        if (truncate) file.truncate(offset);
        else flipByte(damaged, path, offset);
        const read = readBack(damaged, 3);
        assert.ok(read.texts.every((text) => texts.includes(text)));
        assert.deepEqual(read.texts, [...new Set(read.texts)].sort(), 'in order, none twice');
        assert.ok(read.damage.length > 0);
        if (!truncate && offset < segmentHeaderBytes) assert.deepEqual(read.texts, texts, 'a header costs no frame');
      }),
    );
  });

  test('a segment with a damaged header is read with the help of its frames', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(3);
    const texts = ['one', 'two', 'three'];
    for (const text of texts) writer.append(frameTypes.samples, payload(text));
    await writer.commit();
    const file = disk.open('log/3-0-0', 'write');
    file.write(new Uint8Array(segmentHeaderBytes), 0);
    assert.deepEqual(readBack(disk, 3), { texts, damage: ['mended log/3-0-0 0'] });
    file.write(new Uint8Array(segmentHeaderBytes + frameHeaderBytes), 0);
    const { texts: rest, damage } = readBack(disk, 3);
    assert.deepEqual(rest, ['two', 'three']);
    assert.match(damage.join(), /^mended log\/3-0-0 0,/);
  });

  test('a segment that was cut after its last write counts as damaged, even if it ends with a whole frame', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    for (const text of ['one', 'two']) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    await writer.endGeneration();
    const second = segmentHeaderBytes + frameHeaderBytes + 3;
    disk.open('log/1-0-0', 'write').truncate(second);
    assert.deepEqual(readBack(disk, 1), { texts: ['one'], damage: [`corrupt log/1-0-0 ${second}`] });
  });

  test('a segment that was replaced by an older copy counts as damaged, although the copy is valid', async () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    writer.append(frameTypes.samples, payload('one'));
    await writer.commit();
    const size = disk.open('log/1-0-0', 'read').sizeBytes();
    const earlier = new Uint8Array(size);
    disk.open('log/1-0-0', 'read').read(earlier, 0);
    for (const text of ['two', 'three']) {
      writer.append(frameTypes.samples, payload(text));
      await writer.commit();
    }
    await writer.endGeneration();
    disk.removeFile('log/1-0-0');
    disk.open('log/1-0-0', 'create').write(earlier, 0);
    assert.deepEqual(readBack(disk, 1), { texts: ['one'], damage: [`corrupt log/1-0-0 ${size}`] });
  });

  test('a segment that was removed without a flush is reported as missing, until its generation is in parts', () => {
    const { disk, writer } = makeLog();
    for (const generation of [1, 2, 3]) writer.beginGeneration(generation);
    assert.deepEqual(missingSegments(disk, 0), []);
    disk.removeFile('log/3-0-0');
    disk.removeFile('log/1-0-0');
    writer.beginGeneration(4);
    const missing = (): string[] => missingSegments(disk, 0).map(({ path }) => path);
    assert.deepEqual(missing(), ['log/1-0-0', 'log/3-0-0']);
    noteProgress(disk, 0, { flushedGeneration: 2 });
    assert.deepEqual(missing(), ['log/3-0-0']);
  });

  test('a damaged segment is kept when it is no longer needed, and others are removed', () => {
    const { disk, writer } = makeLog();
    for (const generation of [1, 2]) writer.beginGeneration(generation);
    keepDamaged(disk, 'log/1-0-0');
    for (const { path } of listSegments(disk, 0)) removeSegment(disk, path);
    assert.deepEqual(listSegments(disk, 0), []);
    assert.equal(disk.open('log/1-0-0.damaged', 'read').sizeBytes(), segmentHeaderBytes);
    assert.ok(!disk.exists('log/2-0-0.damaged'));
  });

  test('a later format is refused, but a damaged version number does not count as one', () => {
    const { disk, writer } = makeLog();
    writer.beginGeneration(1);
    const header = new Uint8Array(segmentHeaderBytes);
    disk.open('log/1-0-0', 'read').read(header, 0);
    header[7] = 3;
    assert.equal(decodeSegmentHeader(header, 'log/1-0-0'), undefined);
    header[20] = 2;
    const expected = { code: 'LOG_VERSION', message: /log\/1-0-0 has format version 3/ };
    assert.throws(() => decodeSegmentHeader(header, 'log/1-0-0'), expected);
  });
});
