// A program that was rolled back finds files of a later release. It must not start, must say why, and must change nothing. If it skipped
// such a file or treated it as damaged, the later release would lose the data too.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { crc32 } from 'node:zlib';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { decodeSegmentHeader, encodeSegmentHeader, FrameCodec, seedOf } from '../../src/storage/log/frame.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, openWorld, type Sample, startMs } from '../crash/world.ts';

const sample = (series: number, timestampMs: number): Sample => ({ series, timestampMs, bits: 7n });

/** A directory with a part, a state file, and samples that are only in the WAL: log/2-0-0. */
async function filledDisk(): Promise<SimDisk> {
  const world = await openWorld(new SimDisk());
  const { ingester } = world.storage;
  // A node that stops after a short run does not save the state of retention.
  await world.clock.advance(hourMs);
  await world.clock.runUntil(ingester.write(body([sample(1, startMs - dayMs)])));
  await world.clock.runUntil(ingester.flushNow());
  await world.clock.runUntil(ingester.write(body([sample(1, startMs - 1)])));
  ingester.state.save('record', Uint8Array.of(1, 2, 3));
  // Applies retention, which has a state file.
  await world.clock.runUntil(world.storage.compactor.compactNow());
  await world.clock.runUntil(world.storage.close());
  return world.disk.afterCrash(undefined);
}

function readFile(disk: SimDisk, path: string): Uint8Array<ArrayBuffer> {
  const file = disk.open(path, 'read');
  const bytes = new Uint8Array(file.sizeBytes());
  file.read(bytes, 0);
  return bytes;
}

function replaceFile(disk: SimDisk, path: string, bytes: Uint8Array): void {
  disk.removeFile(path);
  disk.open(path, 'create').write(bytes, 0);
}

/** Gives the file a later version, about which nothing else is known. */
function withLaterVersion(disk: SimDisk, path: string, version = 2): void {
  const bytes = readFile(disk, path);
  bytes.fill(0xa5, 8, 24);
  bytes[7] = version;
  replaceFile(disk, path, bytes);
}

const writeNewer: Readonly<Record<string, (disk: SimDisk) => void>> = {
  'MANIFEST: MANIFEST_VERSION': (disk) => {
    for (const path of ['MANIFEST', 'MANIFEST.copy']) withLaterVersion(disk, path, 4);
  },
  'the log: LOG_VERSION': (disk) => withLaterVersion(disk, 'log/2-0-0', 3),
  'a state of the cluster: STATE_VERSION': (disk) => withLaterVersion(disk, 'cluster/record'),
  'the state of retention: STATE_VERSION': (disk) => withLaterVersion(disk, 'retention'),
  'the index of a part: PART_VERSION': (disk) => {
    const bytes = readFile(disk, 'parts/1/index');
    const trailer = bytes.subarray(-16);
    trailer.set(new TextEncoder().encode('TMBindx2'), 4);
    new DataView(bytes.buffer).setUint32(bytes.length - 4, crc32(trailer.subarray(0, 12)), true);
    replaceFile(disk, 'parts/1/index', bytes);
  },
  'a part: PART_VERSION': (disk) => {
    const path = 'parts/1/meta.json';
    const { meta } = JSON.parse(new TextDecoder().decode(readFile(disk, path)));
    const newer = { ...meta, format: 2, somethingNew: true };
    const checksum = crc32(JSON.stringify(newer)).toString(16).padStart(8, '0');
    replaceFile(disk, path, new TextEncoder().encode(JSON.stringify({ crc32: checksum, meta: newer })));
  },
};

suite('newer formats', () => {
  for (const [what, write] of Object.entries(writeNewer)) {
    test(`${what}: the node does not start and changes nothing`, async () => {
      const code = what.split(': ')[1];
      const disk = await filledDisk();
      write(disk);
      const { operationsCount } = disk;
      await assert.rejects(openWorld(disk), { code, message: /has format version \d.* start the release/ });
      assert.equal(disk.operationsCount, operationsCount);
    });
  }

  test('a frame of an unknown type ends the process, and its file stays', async () => {
    const disk = await filledDisk();
    const bytes = readFile(disk, 'log/2-0-0');
    const header = decodeSegmentHeader(bytes, 'log/2-0-0');
    assert.ok(header);
    // The first frame, with another type.
    const codec = new FrameCodec(seedOf(header.fileId));
    const first = codec.open(bytes, 48, 48);
    assert.ok(first);
    codec.seal(bytes, 48, 48, { ...first, type: 9 });
    bytes.set(encodeSegmentHeader(header));
    replaceFile(disk, 'log/2-0-0', bytes);
    const clock = new SimClock(startMs);
    const world = await openWorld(disk, { clock });
    const expected = { code: 'LOG_VERSION', message: /log\/2-0-0 has a frame of type 9/ };
    await assert.rejects(clock.runUntil(world.storage.ingester.replayed), expected);
    assert.match(String(world.fatal), /LOG_VERSION/);
    await clock.advance(dayMs);
    assert.deepEqual(readFile(disk, 'log/2-0-0'), bytes);
  });
});
