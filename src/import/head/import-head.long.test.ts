// Seeded fuzzing of the reader of WALs. `WAL_SEEDS=100000 npm test -- src/import/head` runs it for longer.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { SimDisk } from '../../../sim/disk.ts';
import { testSeeds } from '../../../test/support/seeds.ts';
import { mib, SeededRandom } from '../../base/index.ts';
import {
  noChoices,
  compressions,
  floatChunk,
  headChunksFile,
  putFile,
  type TestSample,
  walRecords,
  walSegment,
} from '../../../test/fixtures/import/sources.ts';
import { HeadFiles } from './files.ts';
import { originOf } from '../stored-labels.ts';
import { type ImportedHead, importHead } from './import-head.ts';

const seedsCount = Number(process.env['WAL_SEEDS'] ?? 300);
const steps = (count: number, fromMs = 0): TestSample[] => Array.from({ length: count }, (_, i) => [fromMs + i, i + 1]);
/** The floats take more than two pages. */
const records = [
  walRecords.series(1, { __name__: 'load', job: 'node' }),
  walRecords.series(2, { __name__: 'wait' }),
  walRecords.metadata(1, 2, 'Load.'),
  walRecords.floats(1, steps(6000)),
  walRecords.floatWithStart(1, [7000, 1], 6500),
  walRecords.histograms(2, steps(5)),
  walRecords.exemplars(1, steps(2), { trace_id: 'abc' }),
  walRecords.tombstone(1, 10, 19),
];
const samplesCount = 6000 + 1 + 5 - 10;
const codecs = Object.values(compressions);

async function read(files: Readonly<Record<string, Uint8Array>>): Promise<ImportedHead> {
  const disk = new SimDisk();
  for (const [path, bytes] of Object.entries(files)) putFile(disk, path, bytes);
  const opened = HeadFiles.open(disk, '');
  const planned = { folder: '', origin: originOf(noChoices), fromMs: -Infinity };
  const before = process.cpuUsage();
  const imported = await importHead(opened, planned, { send: async () => {} });
  opened.close();
  const { user, system } = process.cpuUsage(before);
  assert.ok(user + system < 5e6, `it took ${user + system} µs of CPU time`);
  assert.ok(process.memoryUsage.rss() < 1024 * mib, 'memory is bounded');
  return imported;
}

function mutate(bytes: Uint8Array, random: SeededRandom): Uint8Array {
  const changed = Uint8Array.from(bytes);
  // Most of the structure is at the begin.
  const at = random.below(random.below(2) === 0 ? bytes.length : Math.min(40, bytes.length));
  switch (random.below(5)) {
    case 0:
      return changed.subarray(0, at);
    case 1:
      return changed.fill(255, at, at + 1 + random.below(12));
    case 2:
      return changed.fill(0, at, at + 1 + random.below(40_000));
    case 3:
      return changed.fill(random.below(16), 0, 1);
    default:
      return changed.fill((bytes[at] ?? 0) ^ (1 << random.below(8)), at, at + 1);
  }
}

test('damage to a segment is reported whenever it costs a sample', async () => {
  const segments = codecs.map((codec) => walSegment(records, codec));
  const recordEnds = codecs.map((codec) => records.map((_, i) => walSegment(records.slice(0, i), codec).length));
  const next = walSegment([walRecords.floats(1, steps(1, 8000))]);
  for (const seed of testSeeds(seedsCount)) {
    const whole = segments[seed % segments.length] as Uint8Array;
    const changed = seed < segments.length ? whole : mutate(whole, new SeededRandom(seed));
    const imported = await read({ 'wal/00000000': changed, 'wal/00000001': next });
    if (changed === whole) assert.deepEqual([imported.samplesCount, imported.damage.count], [samplesCount + 1, 0]);
    // Nothing shows that a segment has lost whole records at its end.
    const isShortened = (recordEnds[seed % segments.length] ?? []).some((end) => isCutAt(changed, whole, end));
    const isReported = imported.damage.count + imported.namelessCount > 0;
    assert.ok(isReported || isShortened || imported.samplesCount === samplesCount + 1, `seed ${seed}`);
  }
});

const isCutAt = (changed: Uint8Array, whole: Uint8Array, end: number): boolean =>
  Buffer.compare(changed.subarray(0, end), whole.subarray(0, end)) === 0 &&
  changed.subarray(end).every((byte) => byte === 0);

test('records with right checksums and any contents end in a result, within bounded time and memory', async () => {
  const short = records.with(3, walRecords.floats(1, steps(20)));
  const reasons = new Set<string>();
  for (const seed of testSeeds(seedsCount)) {
    const random = new SeededRandom(seed);
    const changed = short.map((bytes) => (random.below(3) === 0 ? mutate(bytes, random) : bytes));
    const { flag, compress } = codecs[random.below(codecs.length)] ?? compressions.none;
    const codec = {
      flag,
      compress: (bytes: Uint8Array) =>
        random.below(9) === 0 && bytes.length > 0 ? mutate(compress(bytes), random) : compress(bytes),
    };
    const chunk = floatChunk(steps(20));
    const chunks = headChunksFile([[1, { ...chunk, encoding: 1 + random.below(7), data: mutate(chunk.data, random) }]]);
    const { damage } = await read({
      'wal/00000000': walSegment(changed, codec),
      'wbl/00000000': walSegment(changed),
      'chunks_head/000001': random.below(2) === 0 ? chunks : mutate(chunks, random),
    });
    if (damage.count > 0) assert.match(damage.first, /^w[ab]l\/00000000, offset \d+: \w/, `seed ${seed}`);
    reasons.add(/[A-Z]+_[A-Z]+|decompressed|newer/.exec(damage.first)?.[0] ?? '');
  }
  for (const reason of ['DECODE_SHORT', 'DECODE_OVERLONG', 'HISTOGRAM_INVALID', 'decompressed', 'newer']) {
    assert.ok(reasons.has(reason), `no seed reaches ${reason}`);
  }
});

test('a record that would be huge after decompression is damage', async () => {
  const bombs = [
    { flag: compressions.snappy.flag, compress: () => Uint8Array.of(255, 255, 255, 127, 0, 0) },
    { flag: compressions.zstd.flag, compress: () => zstdCompressSync(new Uint8Array(257 * mib)) },
  ];
  for (const bomb of bombs) {
    const { damage } = await read({ 'wal/00000000': walSegment([new Uint8Array(1)], bomb) });
    assert.match(damage.first, /cannot be decompressed/);
  }
});
