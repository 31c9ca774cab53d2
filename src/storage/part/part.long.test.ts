import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SimDisk } from '../../../sim/disk.ts';
import { dayMs, hasCode, hourMs, kib, mib, secondMs } from '../../base/index.ts';
import { Labels, Matcher, SampleBuffer } from '../../model/index.ts';
import { openPart, PartCaches, PartWriter } from './index.ts';
import { PartitionColumn } from './partitions.ts';
import {
  bitsOf,
  kernel,
  partOf,
  plainPart,
  type PlainSeries,
  plainSamples,
  readPlain,
  sourceOf,
  staleMarker,
  testOptions,
  writeTestPart,
} from '../../../test/fixtures/storage/parts.ts';

const startMs = Date.UTC(2026, 0, 5);
const twoHours = { startMs, endMs: startMs + 2 * hourMs };
const oneDay = { startMs, endMs: startMs + dayMs };

/**
 * Series as a few scrape targets would send them: with shared timestamps, counters, gauges, constants, doubles, gaps and special values.
 */
function someSeries(window: { startMs: number; endMs: number }, count: number, intervalMs: number): PlainSeries[] {
  let state = 42;
  const random = () => (state = (state * 1103515245 + 12345) & 0x7fffffff) / 0x7fffffff;
  const shapes: ((i: number, before: number) => number)[] = [
    (_, before) => before + Math.floor(random() * 50),
    () => Math.round(random() * 1000) / 10,
    () => 1,
    (_, before) => before + random(),
    (i) => Math.sin(i),
    (_, before) => before + 0.001 * Math.ceil(random() * 9),
    (i) => (i % 100 === 99 ? Number.NaN : i % 50),
    (i) => (i % 2 === 0 ? 0 : -0),
  ];
  return Array.from({ length: count }, (_, n) => {
    const target = n % 5;
    const shape = shapes[Math.floor(n / 5) % shapes.length] as (i: number, before: number) => number;
    const samples: [number, bigint][] = [];
    let value = 0;
    let i = 0;
    for (let timeMs = window.startMs + target * 137; timeMs < window.endMs; timeMs += intervalMs) {
      value = shape(i++, value);
      if (n % 17 !== 3 || i % 40 < 30)
        samples.push([timeMs, i % 97 === 96 && n % 3 === 0 ? staleMarker : bitsOf(value)]);
    }
    return { labels: Labels.of({ __name__: `metric_${Math.floor(n / 5)}`, instance: `host-${target}` }), samples };
  }).sort((a, b) => Labels.compare(a.labels, b.labels));
}

test('parts of every shape return their samples bit for bit', () => {
  for (const [window, intervalMs, count] of [
    [twoHours, 15 * secondMs, 200],
    [oneDay, 15 * secondMs, 40],
    [oneDay, 3 * secondMs, 8],
    [
      {
        startMs: Math.floor(startMs / (32 * dayMs)) * 32 * dayMs,
        endMs: (Math.floor(startMs / (32 * dayMs)) + 1) * 32 * dayMs,
      },
      300 * secondMs,
      40,
    ],
    [{ startMs: -2 * hourMs, endMs: 0 }, 10 * secondMs, 20],
    [{ startMs, endMs: startMs + 60 * secondMs }, 1, 2],
  ] as const) {
    const series = someSeries(window, count, intervalMs);
    const part = partOf(series, window);
    assert.equal(part.meta.seriesCount, count);
    assert.equal(
      part.meta.samplesCount,
      series.reduce((sum, { samples }) => sum + samples.length, 0),
    );
    for (const [position, { labels, samples }] of series.entries()) {
      assert.deepEqual(part.labels(position).pairs, labels.pairs);
      const read = readPlain(part, position);
      assert.ok(sameSamples(read, samples), `series ${position} of ${count} at ${intervalMs} ms`);
    }
    part.verify();
    part.close();
  }
});

/** deepEqual takes seconds for millions of samples. */
function sameSamples(a: PlainSeries['samples'], b: PlainSeries['samples']): boolean {
  return a.length === b.length && a.every(([timeMs, bits], i) => timeMs === b[i]?.[0] && bits === b[i]?.[1]);
}

const anyBits = fc.oneof(
  fc.bigInt({ min: 0n, max: (1n << 64n) - 1n }),
  fc.constantFrom(0n, 1n << 63n, staleMarker, bitsOf(NaN), bitsOf(Infinity), bitsOf(-Infinity)),
  fc.integer({ min: -1000, max: 1000 }).map(bitsOf),
  fc.integer({ min: -1000, max: 1000 }).map((n) => bitsOf(n / 100)),
);
const anySeries = fc.array(
  fc.array(fc.tuple(fc.integer({ min: 1, max: 200_000 }), anyBits), { minLength: 1, maxLength: 80 }),
  { minLength: 1, maxLength: 12 },
);

test('reading a range returns exactly the samples from its start to its end', async () => {
  await fc.assert(
    fc.property(
      anySeries,
      fc.array(fc.tuple(fc.nat(16_000_000), fc.nat(16_000_000)), { minLength: 1 }),
      (all, ranges) => {
        const series = all.map((steps, n) => {
          let timeMs = startMs;
          const samples = steps.map(([gap, bits]) => [(timeMs += gap), bits] as const);
          return { labels: Labels.of({ __name__: 'x', n: String(n).padStart(3, '0') }), samples };
        });
        const part = partOf(series, oneDay);
        for (const [position, { samples }] of series.entries()) {
          for (const [from, to] of ranges) {
            const expected = samples.filter(([timeMs]) => timeMs >= startMs + from && timeMs <= startMs + to);
            assert.deepEqual(readPlain(part, position, startMs + from, startMs + to), expected);
          }
          assert.deepEqual(part.timeRange(position), { minTimeMs: samples[0]?.[0], maxTimeMs: samples.at(-1)?.[0] });
        }
        part.close();
      },
    ),
    { numRuns: 100 },
  );
});

test('series of one target share a timestamps key, also across parts, and other series do not', () => {
  const parts = [0, 1].map((n) => {
    const window = { startMs: startMs + n * 2 * hourMs, endMs: startMs + (n + 1) * 2 * hourMs };
    return {
      part: partOf(
        someSeries(window, 120, 15 * secondMs).filter((_, i) => i % 17 !== 3),
        window,
      ),
      window,
    };
  });
  const keys = new Map<object, string>();
  const buffer = new SampleBuffer();
  const first = parts[0]?.part;
  assert.ok(first);
  let keylessCount = 0;
  for (let position = 0; position < first.meta.seriesCount; position++) {
    buffer.clear();
    for (const { part } of parts) part.read(position, startMs + hourMs, startMs + 3 * hourMs, buffer);
    if (!buffer.timestampsKey) {
      keylessCount++;
      continue;
    }
    const times = plainSamples(buffer)
      .map(([timeMs]) => timeMs)
      .join();
    assert.equal(keys.get(buffer.timestampsKey) ?? times, times);
    keys.set(buffer.timestampsKey, times);
  }
  assert.ok(keys.size <= 8, `${keys.size} keys`);
  // Only the first four series of each of the five targets lack one, and the seven with gaps.
  assert.ok(keylessCount <= 5 * 4 + 7, `${keylessCount} series lack a key`);
  // If a buffer has held samples of unknown origin, it gets no key.
  buffer.clear();
  buffer.timestampsMs[0] = 0;
  buffer.count = 1;
  first.read(0, startMs, startMs + hourMs, buffer);
  assert.equal(buffer.timestampsKey, undefined);
});

test('a buffer is marked if it may hold stale markers, and not marked otherwise', () => {
  const plain = (i: number): [number, bigint] => [startMs + i * 15_000, bitsOf(i)];
  const samples = Array.from({ length: 100 }, (_, i) => plain(i));
  const withStale = samples.map(([timeMs, bits], i) => [timeMs, i === 50 ? staleMarker : bits] as const);
  const constant = samples.map(([timeMs]) => [timeMs, staleMarker] as const);
  const series = [samples, withStale, withStale, constant].map((list, n) => ({
    labels: Labels.of({ __name__: 'm', n: String(n) }),
    samples: list,
  }));
  const part = partOf(series, twoHours);
  const flags = series.map((_, position) => {
    const buffer = new SampleBuffer();
    part.read(position, -Infinity, Infinity, buffer);
    return buffer.mayHoldStale;
  });
  assert.deepEqual(flags, [false, true, true, true]);
});

test('equal values are stored once, and histogram buckets as differences', () => {
  const series: PlainSeries[] = [];
  let state = 7;
  const random = () => (state = (state * 1103515245 + 12345) & 0x7fffffff) / 0x7fffffff;
  const counts = Array.from({ length: 12 }, () => 0);
  const buckets: [number, bigint][][] = counts.map(() => []);
  for (let i = 0; i < 480; i++) {
    const observed = Math.floor(random() * 1000);
    for (let le = 0; le < 12; le++) {
      counts[le] = (counts[le] as number) + Math.floor((observed * (le + 1)) / 12 + random());
      buckets[le]?.push([startMs + i * 15_000, bitsOf(counts[le] as number)]);
    }
  }
  for (const [le, samples] of buckets.entries()) {
    series.push({ labels: Labels.of({ __name__: 'h_bucket', le: String(100 + le) }), samples });
  }
  series.push({ labels: Labels.of({ __name__: 'h_count' }), samples: buckets[11] as [number, bigint][] });
  const disk = new SimDisk();
  const writer = new PartWriter(disk, 'part', { ...testOptions, ...twoHours }, kernel);
  const source = sourceOf(series);
  for (let one = source.next(); one; one = source.next()) writer.add(one);
  assert.deepEqual(writer.pageStatistics, { pages: 13, references: 1, differences: 11 });
  writer.finish();
  const part = openPart(disk, 'part', kernel, new PartCaches());
  // In any order, because a difference must find its base again after other pages were read.
  for (const position of [12, 11, 0, 5, 4, 11, 12, 1]) {
    assert.deepEqual(readPlain(part, position), series[position]?.samples);
  }
});

test('two parts and a writer can take turns with one kernel', () => {
  const series = someSeries(twoHours, 80, 15 * secondMs);
  const a = partOf(series, twoHours);
  const b = partOf(series, twoHours);
  const writer = new PartWriter(new SimDisk(), 'c', { ...testOptions, ...twoHours }, kernel);
  const source = sourceOf(series);
  for (const [position, { samples }] of series.entries()) {
    const one = source.next();
    if (one) writer.add(one);
    assert.ok(sameSamples(readPlain(a, position), samples));
    assert.ok(
      sameSamples(readPlain(b, series.length - 1 - position), series[series.length - 1 - position]?.samples ?? []),
    );
  }
  writer.finish();
});

test('a small cache and few open files only affect speed', () => {
  const series = someSeries(oneDay, 100, 60 * secondMs);
  const caches = new PartCaches({ bytesMax: 1, openFilesMax: 1 });
  const part = partOf(series, oneDay, caches);
  for (const [position, { samples }] of series.entries()) assert.ok(sameSamples(readPlain(part, position), samples));
  assert.equal(part.select([new Matcher('instance', '=~', 'host-[12]')]).length, 40);
  assert.equal(caches.openFilesCount, 1);
  assert.equal(caches.sizeBytes, 0);
  part.close();
  assert.equal(caches.openFilesCount, 0);
});

test('a cache that frees frames and timestamps in the middle of a series only affects speed', () => {
  const series = someSeries(oneDay, 40, 5 * secondMs);
  // Room for one frame and a few columns, and for several of each. A series has twelve pages.
  for (const bytesMax of [200 * kib, 800 * kib]) {
    const part = partOf(series, oneDay, new PartCaches({ bytesMax }));
    for (const position of [...series.keys(), ...series.keys()]) {
      const samples = series[position]?.samples ?? [];
      assert.ok(sameSamples(readPlain(part, position), samples));
      assert.deepEqual(part.timeRange(position), { minTimeMs: samples[0]?.[0], maxTimeMs: samples.at(-1)?.[0] });
    }
    part.verify();
  }
});

test('opening a part reads the ends of its files, not the whole index', () => {
  const series = Array.from({ length: 20_000 }, (_, n) => ({
    labels: Labels.of({ __name__: 'm', pod: `pod-${(n * 2654435761) % 4294967296}`, n: String(n) }),
    samples: [[startMs, 0n]] as const,
  }));
  const caches = new PartCaches();
  const part = partOf(series, twoHours, caches);
  assert.ok(part.meta.indexBytes > 128 * 1024);
  assert.equal(caches.sizeBytes, 0);
  part.labels(12_345);
  assert.ok(caches.sizeBytes < mib, `${caches.sizeBytes} bytes for one series`);
});

test('the cache counts what is unpacked from a leaf, and not what could be', () => {
  const series = Array.from({ length: 500 }, (_, n) => ({
    labels: Labels.of({ __name__: 'm', pod: `pod-${1000 + n}` }),
    samples: [[startMs + n, 0n]] as const,
  }));
  const caches = new PartCaches();
  const part = partOf(series, twoHours, caches);
  readPlain(part, 0);
  part.labels(0);
  const forOne = caches.sizeBytes;
  assert.ok(forOne < 64 * kib, `${forOne} bytes for one series`);
  for (const position of series.keys()) part.labels(position);
  assert.ok(caches.sizeBytes > forOne + 200 * series.length, `${caches.sizeBytes} bytes with all labels`);
});

test('the cache counts more for series with very many labels', () => {
  const many = Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`l${n}`, 'v']));
  const series = Array.from({ length: 100 }, (_, n) => ({
    labels: Labels.of({ __name__: 'm', ...many, pod: `pod-${1000 + n}` }),
    samples: [[startMs, 0n]] as const,
  }));
  const caches = new PartCaches();
  const part = partOf(series, twoHours, caches);
  for (const position of series.keys()) part.labels(position);
  assert.ok(caches.sizeBytes > 16 * 200 * series.length, `${caches.sizeBytes} bytes`);
});

test('short timelines are cached only if many series share each', () => {
  const cachedBytes = (timelinesCount: number): number => {
    const series = Array.from({ length: 1000 }, (_, n) => ({
      labels: Labels.of({ __name__: 'm', pod: `pod-${1000 + n}` }),
      samples: [[startMs + (n % timelinesCount), 0n]] as const,
    }));
    const caches = new PartCaches();
    const part = partOf(series, twoHours, caches);
    for (const [position, { samples }] of series.entries()) assert.deepEqual(readPlain(part, position), samples);
    return caches.samples.sizeBytes;
  };
  const shared = cachedBytes(100);
  const own = cachedBytes(1000);
  assert.ok(own + 100 * 500 < shared, `${own} bytes for 1,000 timelines, ${shared} for 100`);
});

test('stored digests match the samples, and those of single partitions can be found', () => {
  const series = someSeries(twoHours, 50, 60 * secondMs);
  const disk = new SimDisk();
  writeTestPart(disk, 'plain', twoHours, sourceOf(series));
  const plain = openPart(disk, 'plain', kernel, new PartCaches());
  const digests = plain.digests();
  assert.equal(plain.verify().derived, undefined);
  assert.equal(
    digests.reduce((sum, { count }) => sum + count, 0),
    plain.meta.samplesCount,
  );
  const partitions = digests.map(({ partition }) => partition);
  for (const wanted of [
    partitions,
    partitions.filter((_, index) => index % 3 === 0),
    partitions.slice(0, 5).map((partition) => (partition + 1) % 65_536),
    [0, ...partitions.slice(-2), 65_535],
    [],
  ]) {
    const asked = Uint32Array.from(new Set(wanted)).sort();
    const expected = digests.filter(({ partition }) => asked.includes(partition));
    assert.deepEqual(plain.digestsOf(asked), expected);
  }
});

test('the same series give the same bytes', () => {
  const series = someSeries(twoHours, 50, 60 * secondMs);
  const disk = new SimDisk();
  for (const name of ['a', 'b']) writeTestPart(disk, name, twoHours, sourceOf(series));
  for (const file of ['pages', 'index', 'meta.json']) {
    assert.deepEqual(contents(disk, `a/${file}`), contents(disk, `b/${file}`));
  }
});

function contents(disk: SimDisk, path: string): Uint8Array {
  const file = disk.open(path, 'read');
  const bytes = new Uint8Array(file.sizeBytes());
  file.read(bytes, 0);
  return bytes;
}

test('a part without samples is not written', () => {
  const disk = new SimDisk();
  assert.equal(writeTestPart(disk, 'part', twoHours, sourceOf([])), undefined);
  assert.equal(disk.exists('part'), false);
});

test('if any disk operation fails, no part is left behind', () => {
  const series = someSeries(twoHours, 30, 60 * secondMs);
  let failures = 0;
  for (let operation = 1; ; operation++) {
    const disk = new SimDisk();
    disk.fault = { atOperation: operation, kind: 'full' };
    try {
      writeTestPart(disk, 'part', twoHours, sourceOf(series));
      break;
    } catch (error) {
      failures++;
      assert.ok(hasCode(error, 'DISK_FULL'), String(error));
      assert.equal(disk.exists('part'), false);
    }
  }
  assert.ok(failures >= 8, `${failures} operations`);
});

test('series out of order, duplicate series and samples outside the window are refused', () => {
  const one = (name: string, timeMs: number): PlainSeries => ({
    labels: Labels.of({ __name__: name }),
    samples: [[timeMs, 0n]],
  });
  const add = (...series: PlainSeries[]) => {
    const writer = new PartWriter(new SimDisk(), 'part', { ...testOptions, ...twoHours }, kernel);
    for (const each of series) {
      const next = sourceOf([each]).next();
      if (next) writer.add(next);
    }
  };
  add(one('a', startMs), one('b', startMs));
  assert.throws(() => add(one('b', startMs), one('a', startMs)), /ASSERTION_FAILED: series come in label order/);
  assert.throws(() => add(one('a', startMs), one('a', startMs)), /ASSERTION_FAILED: series come in label order/);
  // The first is longer but comes first, because the order is that of the text, not of the lengths with which label bytes begin.
  add(one('aa', startMs), one('b', startMs));
  assert.throws(() => add(one('a', startMs + 2 * hourMs)), /ASSERTION_FAILED: samples lie in the window/);
  assert.throws(() => add(one('a', startMs - 1)), /ASSERTION_FAILED: samples lie in the window/);
});

test('damage gives PART_CORRUPT with file and offset or has no effect, but never a wrong sample', () => {
  const series = someSeries(twoHours, 40, 60 * secondMs);
  const disk = new SimDisk();
  writeTestPart(disk, 'part', twoHours, sourceOf(series));
  let noticed = 0;
  for (const name of ['pages', 'index', 'meta.json']) {
    const file = disk.open(`part/${name}`, 'write');
    const sizeBytes = file.sizeBytes();
    const step = Math.max(1, Math.floor(sizeBytes / 150));
    for (let at = 0; at < sizeBytes; at += step) {
      const original = new Uint8Array(1);
      file.read(original, at);
      file.write(Uint8Array.of((original[0] as number) ^ (1 << (at % 8))), at);
      try {
        const part = openPart(disk, 'part', kernel, new PartCaches());
        assert.deepEqual(plainPart(part), series);
        part.verify();
      } catch (error) {
        if (!hasCode(error, 'PART_CORRUPT')) throw error;
        assert.match(String(error), /PART_CORRUPT: part\/(?:pages, offset|index, offset|meta\.json: )/);
        noticed++;
      }
      file.write(original, at);
    }
  }
  assert.ok(noticed > 300, `${noticed} damages noticed`);
  for (const name of ['pages', 'index', 'meta.json']) {
    const copy = disk.afterCrash(undefined);
    const file = copy.open(`part/${name}`, 'write');
    file.truncate(file.sizeBytes() - 2);
    assert.throws(() => openPart(copy, 'part', kernel, new PartCaches()), /PART_CORRUPT/);
  }
});

test('series, names and values of a range only include series with samples there', () => {
  const series = Array.from({ length: 60 }, (_, n): PlainSeries => {
    // Targets come and go, and one in four has a gap.
    const fromMs = startMs + (n % 7) * 3 * hourMs;
    const samples: [number, bigint][] = [];
    for (
      let timeMs = fromMs + (n % 5) * 111;
      timeMs < Math.min(fromMs + 8 * hourMs, oneDay.endMs);
      timeMs += 15 * secondMs
    ) {
      if (n % 4 !== 0 || Math.floor((timeMs - fromMs) / hourMs) % 3 !== 1) samples.push([timeMs, bitsOf(n)]);
    }
    return { labels: Labels.of({ __name__: `m${n % 3}`, pod: `pod-${n}`, [`only_${n % 7}`]: 'x' }), samples };
  });
  const part = partOf(series, oneDay);
  const some = [new Matcher('__name__', '=~', 'm[01]')];
  let seed = 1;
  const random = (below: number): number => (seed = (seed * 1103515245 + 12345) & 0x7fffffff) % below;
  for (let round = 0; round < 300; round++) {
    const from = startMs - hourMs + random(26 * hourMs);
    const range = { startMs: from, endMs: from + random(round % 3 === 0 ? 20 * secondMs : 5 * hourMs) };
    for (const matchers of [[], some]) {
      const expected = series.filter(
        ({ labels, samples }) =>
          matchers.every((matcher) => matcher.matchesLabels(labels)) &&
          samples.some(([timeMs]) => timeMs >= range.startMs && timeMs <= range.endMs),
      );
      const valuesOf = (name: string): string[] => [...new Set(expected.map(({ labels }) => labels.get(name)))].sort();
      const found = Array.from(part.select(matchers, range), (position) => part.labels(position).get('pod'));
      assert.deepEqual(found.sort(), valuesOf('pod'));
      assert.deepEqual(part.labelValues('pod', matchers, range), valuesOf('pod'));
      assert.deepEqual(part.labelValues('__name__', matchers, range), valuesOf('__name__'));
      const names = new Set(expected.flatMap(({ labels }) => labels.entries().map(([name]) => name)));
      assert.deepEqual(part.labelNames(matchers, range), [...names].sort());
    }
  }
});

function manySeries(count: number): PlainSeries[] {
  return Array.from({ length: count }, (_, n) => ({
    labels: Labels.of({ __name__: 'orders_total', item: `${n}` }),
    samples: [[startMs, bitsOf(n)]],
  }));
}

test('a check reads the index a few times at most, also if it is far larger than the cache', () => {
  const disk = new SimDisk();
  writeTestPart(disk, 'part', twoHours, sourceOf(manySeries(30_000)));
  let readBytes = 0;
  const open = disk.open.bind(disk);
  disk.open = (...where) => {
    const file = open(...where);
    const read = file.read.bind(file);
    file.read = (into, offset) => {
      readBytes += into.length;
      return read(into, offset);
    };
    return file;
  };
  using part = openPart(disk, 'part', kernel, new PartCaches({ bytesMax: 2 * mib }));
  part.verify();
  assert.ok(readBytes <= 3 * part.sizeBytes, `${readBytes} bytes were read of ${part.sizeBytes}`);
});

test('a check finds a series that is listed under another partition', (t) => {
  const disk = new SimDisk();
  const { add } = PartitionColumn.prototype;
  t.mock.method(PartitionColumn.prototype, 'add').mock.mockImplementationOnce(function (
    this: PartitionColumn,
    partition,
  ) {
    add.call(this, partition ^ 1);
  }, 57);
  writeTestPart(disk, 'part', twoHours, sourceOf(manySeries(100)));
  using part = openPart(disk, 'part', kernel, new PartCaches());
  assert.match(String(part.verify().derived?.reason), /listed under partition/);
});
