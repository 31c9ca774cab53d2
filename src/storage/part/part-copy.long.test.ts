// A copy of some partitions has their samples bit for bit, whatever their pages depend on, and carries the damage of its original along.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { testRandom, testSeeds } from '../../../test/support/seeds.ts';
import { dayMs, hourMs, kib, minuteMs, runWithoutPause, type SeededRandom, secondMs } from '../../base/index.ts';
import { Labels, Rollups, rollupWidth } from '../../model/index.ts';
import { NodeDisk } from '../../node/index.ts';
import { pageKind, pageKindMask } from '../../wasm/index.ts';
import { readFile } from '../read-file.ts';
import { openPart, type Part, PartCaches, PartCopy, type PartCopyOptions, PartWriter, partitionOf } from './index.ts';
import {
  bitsOf,
  kernel,
  partOf,
  plainPart,
  type PlainSeries,
  sourceOf,
  staleMarker,
  testOptions,
  writeTestPart,
} from '../../../test/fixtures/storage/parts.ts';

const day = { startMs: 20_000 * dayMs, endMs: 20_001 * dayMs };

const seriesOf = (id: number, timesMs: readonly number[], bits: readonly bigint[]): PlainSeries => ({
  labels: Labels.of({ __name__: 'bucket', id: String(id).padStart(4, '0') }),
  samples: timesMs.map((timeMs, i) => [timeMs, bits[i] as bigint]),
});

const every = (stepMs: number, fromMs = day.startMs, endMs = day.endMs): number[] =>
  Array.from({ length: Math.ceil((endMs - fromMs) / stepMs) }, (_, i) => fromMs + i * stepMs);

/** Like the buckets of histograms: most series are close to the one before, or equal to it. */
function relatedSeries(random: SeededRandom, count: number, timelines: readonly (readonly number[])[]): PlainSeries[] {
  let timesMs: readonly number[] = [];
  let values: number[] = [];
  return Array.from({ length: count }, (_, id) => {
    let total = 0;
    const kind = id === 0 ? 0 : random.below(12);
    if (kind === 0) timesMs = timelines[random.below(timelines.length)] ?? [];
    if (kind <= 1) values = timesMs.map(() => (total += random.below(5000)));
    else if (kind > 3) values = values.map((value) => value + (total += Number(random.below(9) === 0)));
    const bits = values.map((value) => bitsOf(kind === 4 ? value / 100 : kind === 5 ? Math.sin(value) : value));
    if (kind === 6) bits[random.below(bits.length)] = staleMarker;
    return seriesOf(id, timesMs, bits);
  });
}

const partitionAt = (part: Part, position: number): number => partitionOf(part.fingerprint(position));

const partitionsOf = (part: Part, isKept: (position: number) => boolean): Uint32Array =>
  Uint32Array.from(
    new Set(
      part
        .select([])
        .filter(isKept)
        .map((position) => partitionAt(part, position)),
    ),
  ).sort();

function copyOf(part: Part, options: PartCopyOptions, indexMemoryBytesMax = Infinity): Part[] {
  const disk = new SimDisk();
  const source = new PartCopy(part, options);
  const copies = [] as Part[];
  const { startMs, endMs } = part.meta;
  for (let isCut = true; isCut;) {
    const directory = `copy-${copies.length}`;
    const writer = new PartWriter(disk, directory, { ...testOptions, startMs, endMs, indexMemoryBytesMax }, kernel);
    const summary = runWithoutPause(writer.writeAll(source));
    if (summary) copies.push(openPart(disk, directory, kernel, new PartCaches()));
    isCut = summary?.isCut ?? false;
  }
  return copies;
}

function rollupsOf(part: Part): number[][] {
  const into = new Rollups();
  return Array.from(part.select([])).flatMap((position) =>
    (['counter', 'min', 'max', 'sum'] as const).map((field) => {
      part.readRollups(position, part.meta, field, into);
      return [...into.numbers.subarray(0, into.count * rollupWidth)];
    }),
  );
}

test('a copy is what a writer makes of the same samples, with any partitions and deletes', () => {
  // The last two have the same timestamps in slots of different widths.
  const timelines = [
    every(2 * minuteMs),
    every(hourMs),
    every(10 * secondMs, day.startMs + 20 * hourMs, day.startMs + 21 * hourMs),
    [
      ...every(secondMs, day.startMs, day.startMs + 2100 * secondMs),
      ...every(10 * secondMs, day.startMs + 20 * hourMs, day.startMs + 21 * hourMs),
    ],
  ];
  for (const seed of testSeeds(3)) {
    const random = testRandom(seed);
    const all = relatedSeries(random, 50, timelines);
    const part = partOf(all, day);
    const partitions = partitionsOf(part, () => random.below(4) > 0);
    const deleted = { startMs: day.startMs + random.below(2) * 20.5 * hourMs, endMs: day.endMs };
    const isDeleted = (labels: Labels): boolean => labels.get('id').endsWith('7');
    const expected = all
      .filter((_, position) => partitions.includes(partitionAt(part, position)))
      .map(({ labels, samples }) => ({
        labels,
        samples: samples.filter(([timeMs]) => !isDeleted(labels) || timeMs < deleted.startMs),
      }))
      .filter(({ samples }) => samples.length > 0);
    const written = partOf(expected, day);
    const options: PartCopyOptions = {
      partitions,
      deletedIntervals: (_, labels) => (isDeleted(labels()) ? [deleted] : []),
    };
    const [copy = assert.fail('no copy')] = copyOf(part, options);
    const factsOf = ({ meta }: Part) => [meta.seriesCount, meta.samplesCount, meta.minTimeMs, meta.maxTimeMs];
    copy.verify();
    assert.deepEqual([copy.digests(), factsOf(copy)], [written.digests(), factsOf(written)], `seed ${seed}`);
    assert.deepEqual(rollupsOf(copy), rollupsOf(written), `seed ${seed}`);
    assert.deepEqual(plainPart(copy), expected);
  }
});

test('a copy whose index exceeds its memory goes on in further parts', () => {
  // So many that some partitions have series on both sides of a cut.
  const all = relatedSeries(testRandom(), 2000, [every(hourMs)]);
  const part = partOf(all, day);
  const copies = copyOf(part, { partitions: partitionsOf(part, () => true) }, 50 * kib);
  for (const copy of copies) copy.verify();
  assert.ok(copies.flatMap((copy) => copy.digests()).length > part.digests().length);
  assert.deepEqual(copies.flatMap(plainPart), all);
});

test('pages are decoded only if they depend on one that is left out', (t) => {
  const timesMs = every(2 * minuteMs);
  const random = testRandom();
  let total = 0;
  let values = timesMs.map(() => (total += random.below(5000)));
  const buckets = Array.from({ length: 10 }, (_, id) => {
    values = values.map((value, i) => value + Math.floor(i / (20 + id)));
    return seriesOf(id, timesMs, values.map(bitsOf));
  });
  const part = partOf([...buckets, seriesOf(10, timesMs, values.map(bitsOf))], day);
  const encodings = t.mock.method(kernel, 'encodeValues');
  const decodings = t.mock.method(kernel, 'decodeValues');
  copyOf(part, { partitions: partitionsOf(part, () => true) });
  assert.deepEqual([encodings.mock.callCount(), decodings.mock.callCount()], [0, 0]);
  const [copy = assert.fail('no copy')] = copyOf(part, {
    partitions: partitionsOf(part, (position) => position !== 4),
  });
  assert.equal(encodings.mock.callCount(), 1);
  const head = copy.encoded(4, () => [])?.page(0).bytes[0] ?? 0;
  assert.equal(head & pageKindMask, pageKind.differenceDelta, 'the page after the gap is still a difference');
  copy.verify();
});

for (const name of ['v1', 'v1-partitions', 'v1-borrowed']) {
  test(`each series of the golden part ${name} is copied with the samples and rollups that it would get today`, () => {
    const golden = new NodeDisk(join(import.meta.dirname, '../../../test/golden/part'));
    using part = openPart(golden, name, kernel, new PartCaches());
    const all = plainPart(part);
    for (const left of all.keys()) {
      const [copy = assert.fail('no copy')] = copyOf(part, {
        partitions: partitionsOf(part, (position) => position !== left),
      });
      const expected = all.toSpliced(left, 1);
      copy.verify();
      assert.deepEqual(plainPart(copy), expected);
      assert.deepEqual(
        rollupsOf(copy),
        rollupsOf(partOf(expected, { startMs: part.meta.startMs, endMs: part.meta.endMs })),
      );
    }
  });
}

function written(series: readonly PlainSeries[]): SimDisk {
  const disk = new SimDisk();
  writeTestPart(disk, 'part', day, sourceOf(series));
  return disk;
}

test('a wrong byte in either file stops the copy, or is not in it', () => {
  const all = relatedSeries(testRandom(), 4, [every(2 * minuteMs)]);
  const disk = written(all);
  const sound = partOf(all, day);
  const partitions = partitionsOf(sound, () => true);
  for (const path of ['part/pages', 'part/index']) {
    const bytes = readFile(disk, path);
    const file = disk.open(path, 'write');
    let refusedCount = 0;
    for (let at = 0; at < bytes.length; at += 61) {
      file.write(bytes.with(at, (bytes[at] as number) ^ 1), 0);
      try {
        const [copy = assert.fail('no copy')] = copyOf(openPart(disk, 'part', kernel, new PartCaches()), {
          partitions,
        });
        assert.deepEqual([plainPart(copy), rollupsOf(copy)], [all, rollupsOf(sound)], `${path}, byte ${at}`);
      } catch (error) {
        assert.match(String(error), /PART_CORRUPT/);
        refusedCount++;
      }
    }
    file.write(bytes, 0);
    assert.ok(refusedCount > 0);
  }
});

test('a wrong page under a right checksum is found in the copy, also if that is cut or has a delete', () => {
  const timesMs = every(hourMs);
  const constant = (id: number, value: number): PlainSeries =>
    seriesOf(
      id,
      timesMs,
      timesMs.map(() => bitsOf(value)),
    );
  const disk = written([constant(0, 7), constant(1, 8)]);
  disk.open('part/pages', 'write').write(readFile(written([constant(0, 9), constant(1, 8)]), 'part/pages'), 0);
  const part = openPart(disk, 'part', kernel, new PartCaches());
  assert.deepEqual(plainPart(part)[0], constant(0, 9));
  const partitions = partitionsOf(part, () => true);
  const attempts = [
    () => copyOf(part, { partitions }),
    () => copyOf(part, { partitions }, 1),
    () => copyOf(part, { partitions, deletedIntervals: () => [{ startMs: 0, endMs: day.startMs }] }),
  ];
  for (const attempt of attempts) assert.throws(() => attempt().map((copy) => copy.verify()), { code: 'PART_CORRUPT' });
});
