// Appends samples and reads them back, compared with a Map: in any order, with duplicates and with any bits.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { testRandom } from '../../test/support/seeds.ts';
import { SeededRandom } from '../base/index.ts';
import { compareValueBits, encodeLabels, Labels, SampleBuffer } from '../model/index.ts';
import { rejectedRef, unknownRef } from './head-contract.ts';
import { Head } from './head.ts';
import { HeadReader } from './head-reader.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';

const module = loadTestModule('head');
const windowMs = 7_200_000;

interface Sample {
  readonly ref: number;
  readonly timestampMs: number;
  readonly bits: bigint;
}

function createHead(seriesCount: number, bytesMax = 64 * 1024 * 1024): { head: Head; reader: HeadReader } {
  const head = Head.create(module, { bytesMax });
  for (let i = 0; i < seriesCount; i++) {
    const fingerprint = new Uint8Array(16);
    new DataView(fingerprint.buffer).setUint32(8, i, true);
    assert.equal(head.register(encodeLabels(Labels.of({ __name__: 'm', i: String(i) })), fingerprint), i);
  }
  return { head, reader: HeadReader.attach(module, head.memory) };
}

/** Stages samples as one row each; the caller appends. */
function stage(head: Head, samples: readonly Sample[]): void {
  const batch = head.stage(samples.length, samples.length);
  for (const [i, { ref, timestampMs, bits }] of samples.entries()) {
    batch.refs[i] = ref;
    batch.samplesEnd[i] = i + 1;
    batch.timestampsMs[i] = BigInt(timestampMs);
    batch.valueBits[i] = bits;
  }
}

function append(head: Head, slot: number, samples: readonly Sample[]): ReturnType<Head['append']> {
  stage(head, samples);
  return head.append(slot);
}

const halves = (bits: bigint): [number, number] => [Number(bits >> 32n), Number(bits & 0xffffffffn)];

/** The expected result of reading: for each series, the winning bits by timestamp. */
class Model {
  readonly series = new Map<number, Map<number, bigint>>();

  add(samples: readonly Sample[]): void {
    for (const { ref, timestampMs, bits } of samples) {
      const values = this.series.get(ref) ?? new Map<number, bigint>();
      this.series.set(ref, values);
      const before = values.get(timestampMs);
      if (before === undefined || compareValueBits(...halves(bits), ...halves(before)) > 0) {
        values.set(timestampMs, bits);
      }
    }
  }

  read(ref: number, startMs: number, endMs: number): [number, bigint][] {
    const all = [...(this.series.get(ref) ?? [])];
    return all.filter(([timestampMs]) => timestampMs >= startMs && timestampMs <= endMs).sort(([a], [b]) => a - b);
  }
}

function contents(buffer: SampleBuffer): [number, bigint][] {
  const bits = new BigUint64Array(buffer.values.buffer);
  return Array.from({ length: buffer.count }, (_, i) => [buffer.timestampsMs[i] as number, bits[i] as bigint]);
}

function checkRead(
  model: Model,
  ref: number,
  startMs: number,
  endMs: number,
  read: (into: SampleBuffer) => number,
): void {
  const buffer = new SampleBuffer(1);
  const count = read(buffer);
  const expected = model.read(ref, startMs, endMs);
  assert.deepEqual(contents(buffer), expected);
  assert.equal(count, expected.length);
  const holdsStale = expected.some(([, bits]) => bits === 0x7ff0000000000002n);
  assert.equal(buffer.mayHoldStale, holdsStale);
}

const specialBits = [
  0x7ff0000000000002n, // stale marker
  0x7ff8000000000001n, // NaN with a payload
  0xfff8000000000000n,
  0xffffffffffffffffn,
  0x7ff0000000000001n, // signalling
  0x7ff0000000000000n, // +Inf
  0xfff0000000000000n,
  0x8000000000000000n, // −0
  0n,
  1n,
  0x4045000000000000n,
  0x4045000000000001n,
];
const bitsArbitrary = fc.oneof(
  fc.constantFrom(...specialBits),
  fc.bigInt({ min: 0n, max: 0xffffffffffffffffn }),
  fc.integer({ min: 0, max: 1000 }).map((value) => new BigUint64Array(new Float64Array([value]).buffer)[0] as bigint),
);
const timestampArbitrary = fc.oneof(
  { weight: 6, arbitrary: fc.integer({ min: 0, max: 40 }).map((i) => 1_700_000_000_000 + i * 1000) },
  // Times around the bounds of windows, also before 1970.
  {
    weight: 3,
    arbitrary: fc
      .tuple(fc.integer({ min: -2, max: 3 }), fc.integer({ min: -2, max: 2 }))
      .map(([w, d]) => w * windowMs + d),
  },
  { weight: 1, arbitrary: fc.integer({ min: -Number.MAX_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER }) },
);
const seriesCount = 4;
const sampleArbitrary = fc.record({
  ref: fc.integer({ min: 0, max: seriesCount - 1 }),
  timestampMs: timestampArbitrary,
  bits: bitsArbitrary,
});
// With the default `size`, fast-check would generate only about a dozen samples, which never fill a buffer of late
// ones.
const batchesArbitrary = fc.array(fc.array(sampleArbitrary, { maxLength: 120, size: 'max' }), { maxLength: 8 });

test('samples in any order are read back, one per timestamp, from frozen generations and from frames', async () => {
  await fc.assert(
    fc.property(
      batchesArbitrary,
      fc.array(fc.tuple(timestampArbitrary, timestampArbitrary), { maxLength: 4 }),
      (batches, ranges) => {
        const { head, reader } = createHead(seriesCount);
        const slot = head.openGeneration();
        const model = new Model();
        let received = 0;
        const firstUsed: number[] = [];
        for (const samples of batches) {
          const outcome = append(head, slot, samples);
          model.add(samples);
          received += samples.length;
          assert.equal(outcome.appended + outcome.duplicates, samples.length);
          firstUsed.push(...outcome.firstUsed);
        }
        assert.deepEqual(new Set(firstUsed), new Set(model.series.keys()));
        assert.equal(firstUsed.length, model.series.size);
        const stats = head.generationStats(slot);
        assert.ok(stats.samplesCount <= received);
        assert.equal(stats.seriesCount, model.series.size);

        const refs = Uint32Array.from({ length: seriesCount }, (_, i) => i);
        const windows: [number, number][] = [[-Infinity, Infinity], ...ranges];
        for (const [startMs, endMs] of windows) {
          const frame = reader.openFrame(head.outlineSeries(slot, refs));
          for (const ref of refs)
            checkRead(model, ref, startMs, endMs, (into) => frame.read(ref, startMs, endMs, into));
        }
        head.freezeGeneration(slot);
        for (const [startMs, endMs] of windows) {
          for (const ref of refs) {
            checkRead(model, ref, startMs, endMs, (into) => reader.readSeries(slot, ref, startMs, endMs, into));
          }
        }
      },
    ),
    { numRuns: 120, plugins: [fc.interruptAfterTimeLimit(20_000, { failOnInterrupt: true })] },
  );
});

test('long series in order survive a round trip, bit for bit', () => {
  const random = testRandom(7);
  const { head, reader } = createHead(4);
  const slot = head.openGeneration();
  const model = new Model();
  const shapes: ((i: number, random: SeededRandom) => number)[] = [
    () => 42,
    (i) => i * 3,
    (_, source) => source.float(),
    (i, source) => (i % 50 === 0 ? NaN : Math.round(source.float() * 1000) / 100),
  ];
  const words = new BigUint64Array(1);
  const float = new Float64Array(words.buffer);
  let timestampMs = 1_699_999_000_000;
  for (let round = 0; round < 30; round++) {
    const samples: Sample[] = [];
    for (let i = 0; i < 400; i++) {
      timestampMs += i % 7 === 0 ? 15_000 : 15_000 + random.below(5) - 2;
      if (random.below(500) === 0) timestampMs += random.below(10 * windowMs);
      for (const [ref, shape] of shapes.entries()) {
        float[0] = shape(round * 400 + i, random);
        samples.push({ ref, timestampMs, bits: words[0] as bigint });
      }
    }
    append(head, slot, samples);
    model.add(samples);
  }
  head.freezeGeneration(slot);
  for (let ref = 0; ref < 4; ref++) {
    checkRead(model, ref, -Infinity, Infinity, (into) => reader.readSeries(slot, ref, -Infinity, Infinity, into));
    const startMs = 1_700_010_000_000;
    const endMs = 1_700_090_000_000;
    checkRead(model, ref, startMs, endMs, (into) => reader.readSeries(slot, ref, startMs, endMs, into));
  }
});

test('nothing is lost if a chunk ends because of its size, or a read is divided at windows', () => {
  const { head, reader } = createHead(1);
  const slot = head.openGeneration();
  const model = new Model();
  const random = testRandom(3);
  // Samples 1 ms apart in one window, so that chunks end because of their size. Then 80,000 in other windows, more than
  // one read decodes at once.
  for (let round = 0; round < 16; round++) {
    const samples: Sample[] = [];
    for (let i = 0; i < 8000; i++) {
      const timestampMs = round < 5 ? round * 8000 + i : (round + 5) * windowMs + i * 900;
      samples.push({ ref: 0, timestampMs, bits: BigInt(random.uint32()) << 31n });
    }
    append(head, slot, samples);
    model.add(samples);
  }
  head.freezeGeneration(slot);
  checkRead(model, 0, -Infinity, Infinity, (into) => reader.readSeries(slot, 0, -Infinity, Infinity, into));
  // If everything was decoded and sorted at once, the samples alone would take 4 MB.
  assert.ok(head.stats().scratchBytes < 6_400_000, `${head.stats().scratchBytes} bytes`);
});

test('several senders in order get one run each, and no samples wait to be sorted', () => {
  const { head, reader } = createHead(1);
  const slot = head.openGeneration();
  const model = new Model();
  const random = testRandom(2);
  // Each of four senders is in order, but more than one batch behind the previous one.
  const next = [40_000, 30_000, 20_000, 10_000];
  for (let i = 0; i < 400; i++) {
    const sender = i < 4 ? i : random.below(4);
    const timestampMs = (next[sender] as number) + 1;
    next[sender] = timestampMs;
    const samples = [{ ref: 0, timestampMs: timestampMs, bits: BigInt(i) }];
    append(head, slot, samples);
    model.add(samples);
  }
  const frame = head.outlineSeries(slot, Uint32Array.of(0));
  const view = new DataView(frame.buffer);
  const outlineAt = view.getUint32(8, true);
  // One more run than senders, for the content of a full buffer, which is empty here.
  assert.deepEqual([view.getUint16(outlineAt + 4, true), view.getUint16(outlineAt + 6, true)], [5, 0]);
  checkRead(model, 0, 0, 1e6, (into) => reader.openFrame(frame).read(0, 0, 1e6, into));
});

test('a repeated late sample is recognised, whether the first one is still in the buffer or sorted already', () => {
  const { head, reader } = createHead(1);
  const slot = head.openGeneration();
  const model = new Model();
  // Each sample is older than all before it: four runs, then twice as many as the buffer holds.
  for (let i = 0; i < 70; i++) {
    const samples = [{ ref: 0, timestampMs: 1_000_000 - i * 1000, bits: BigInt(i) }];
    append(head, slot, samples);
    model.add(samples);
    if (i === 20) assert.equal(append(head, slot, samples).duplicates, 1);
    // Several values at one timestamp. The winner is neither the first nor the last.
    for (const bits of [5n, 900n, 7n]) {
      const others = [{ ref: 0, timestampMs: 1_000_000 - (i >> 1) * 1000, bits }];
      append(head, slot, others);
      model.add(others);
    }
  }
  head.freezeGeneration(slot);
  checkRead(model, 0, -Infinity, Infinity, (into) => reader.readSeries(slot, 0, -Infinity, Infinity, into));
});

test('a repeated sample counts as a duplicate if it follows itself, and is read only once', () => {
  const { head, reader } = createHead(1);
  const slot = head.openGeneration();
  const sample = { ref: 0, timestampMs: 5000, bits: 7n };
  assert.equal(append(head, slot, [sample, sample]).duplicates, 1);
  assert.equal(append(head, slot, [sample]).duplicates, 1);
  assert.equal(append(head, slot, [{ ...sample, bits: 8n }]).appended, 1);
  assert.equal(append(head, slot, [{ ...sample, bits: 8n }]).duplicates, 1);
  head.freezeGeneration(slot);
  const buffer = new SampleBuffer();
  assert.equal(reader.readSeries(slot, 0, 0, 10_000, buffer), 1);
  assert.deepEqual(contents(buffer), [[5000, 8n]]);
});

test('rows of unknown and rejected series are skipped with their samples', () => {
  const { head, reader } = createHead(2);
  const slot = head.openGeneration();
  const batch = head.stage(4, 6);
  batch.refs.set([unknownRef, 1, rejectedRef, 0]);
  batch.samplesEnd.set([2, 3, 5, 6]);
  batch.timestampsMs.set([1n, 2n, 3n, 4n, 5n, 6n]);
  batch.valueBits.set([1n, 2n, 3n, 4n, 5n, 6n]);
  const record = head.encodeSamples().slice();
  const outcome = head.append(slot);
  assert.deepEqual([outcome.appended, Array.from(outcome.firstUsed)], [2, [1, 0]]);
  const frame = reader.openFrame(head.outlineSeries(slot, Uint32Array.of(0, 1)));
  const buffer = new SampleBuffer();
  frame.read(0, 0, 100, buffer);
  frame.read(1, 0, 100, buffer);
  assert.deepEqual(contents(buffer), [
    [6, 6n],
    [3, 3n],
  ]);
  const decoded = head.decodeSamples(record);
  assert.deepEqual(Array.from(decoded.refs), [1, 0]);
  assert.deepEqual(Array.from(decoded.valueBits), [3n, 6n]);
});

test('generations are independent, and a dropped one frees its memory for the next', () => {
  const { head, reader } = createHead(2);
  const before = head.stats().bytes;
  for (let round = 0; round < 40; round++) {
    const slot = head.openGeneration();
    const samples = Array.from({ length: 20_000 }, (_, i) => ({
      ref: i & 1,
      timestampMs: round * 1e9 + (i >> 1) * 1000,
      bits: BigInt(i) * 0x123456789abcn,
    }));
    assert.equal(append(head, slot, samples).appended, samples.length);
    const buffer = new SampleBuffer();
    head.freezeGeneration(slot);
    assert.equal(reader.readSeries(slot, 1, -Infinity, Infinity, buffer), 10_000);
    head.dropGeneration(slot);
    assert.equal(head.generationStats(slot).state, 'free');
    const set = reader.refSet('all');
    set.keepSlots([slot]);
    assert.equal(set.count(), 0);
    set.release();
  }
  assert.ok(head.stats().bytes < before + 4 * 1024 * 1024, `${head.stats().bytes} bytes after ${before}`);
});

test('without free memory, an append changes nothing, and stored samples stay readable', () => {
  const { head, reader } = createHead(2, 6 * 1024 * 1024);
  const slot = head.openGeneration();
  const random = testRandom(11);
  const model = new Model();
  const batch = (): Sample[] =>
    Array.from({ length: 2000 }, () => ({
      ref: random.below(2),
      timestampMs: random.below(1e9),
      bits: (BigInt(random.uint32()) << 32n) | BigInt(random.uint32()),
    }));
  let failed = false;
  for (let round = 0; round < 500 && !failed; round++) {
    const samples = batch();
    stage(head, samples);
    const stats = head.generationStats(slot);
    try {
      head.append(slot);
      model.add(samples);
    } catch (error) {
      assert.match(String(error), /HEAD_MEMORY_FULL/);
      assert.deepEqual(head.generationStats(slot), stats);
      failed = true;
    }
  }
  assert.ok(failed, 'the limit was met');
  head.freezeGeneration(slot);
  const startMs = 1e8;
  const endMs = 2e8;
  checkRead(model, 0, startMs, endMs, (into) => reader.readSeries(slot, 0, startMs, endMs, into));
});

test('an append reserves all memory that it may need before it begins', () => {
  // One row with each sample in a window of its own.
  const { head } = createHead(1, 5 * 1024 * 1024);
  const slot = head.openGeneration();
  const batch = head.stage(1, 60_000);
  batch.refs[0] = 0;
  batch.samplesEnd[0] = 60_000;
  for (let i = 0; i < 60_000; i++) batch.timestampsMs[i] = BigInt(i * windowMs);
  assert.throws(() => head.append(slot), /HEAD_MEMORY_FULL/);
  assert.equal(head.generationStats(slot).samplesCount, 0);

  // One batch fills the buffers of many series, each of which then writes 32 chunks. For any limit, all of the batch is
  // stored or nothing.
  for (let bytesMax = 5 * 1024 * 1024; bytesMax < 9 * 1024 * 1024; bytesMax += 512 * 1024) {
    const crowded = createHead(2000, bytesMax);
    const crowdedSlot = crowded.head.openGeneration();
    try {
      for (let i = 0; i < 4 + 32; i++) {
        const samples = Array.from({ length: 2000 }, (_, ref) => ({ ref, timestampMs: -i * windowMs, bits: 1n }));
        append(crowded.head, crowdedSlot, samples);
      }
    } catch (error) {
      assert.match(String(error), /HEAD_MEMORY_FULL/);
    }
    assert.equal(crowded.head.generationStats(crowdedSlot).samplesCount % 2000, 0);
  }
});

test('inconsistent batches are refused as a whole', () => {
  const { head } = createHead(1);
  const slot = head.openGeneration();
  for (const spoil of [
    (batch: ReturnType<Head['stage']>) => (batch.refs[1] = 1),
    (batch: ReturnType<Head['stage']>) => (batch.samplesEnd[0] = 3),
    (batch: ReturnType<Head['stage']>) => (batch.samplesEnd[1] = 0),
    (batch: ReturnType<Head['stage']>) => (batch.timestampsMs[1] = 1n << 60n),
  ]) {
    const batch = head.stage(2, 2);
    batch.refs.fill(0);
    batch.samplesEnd.set([1, 2]);
    batch.timestampsMs.set([1n, 2n]);
    spoil(batch);
    assert.throws(() => head.append(slot), /ASSERTION_FAILED/);
    assert.equal(head.generationStats(slot).samplesCount, 0);
  }
});

test('a frame contains the samples from the time when it was made, and no later ones', () => {
  const { head, reader } = createHead(1);
  const slot = head.openGeneration();
  const model = new Model();
  const random = testRandom(4);
  const frames: { bytes: Uint8Array; expected: [number, bigint][] }[] = [];
  for (let round = 0; round < 60; round++) {
    frames.push({ bytes: head.outlineSeries(slot, Uint32Array.of(0)), expected: model.read(0, -Infinity, Infinity) });
    // Samples in order, then late ones, so that chunks end, runs begin and buffers are written between two frames.
    const samples = Array.from({ length: 1 + random.below(200) }, (_, i) => ({
      ref: 0,
      timestampMs: round % 2 === 0 ? round * 1e6 + i * 1000 : random.below(6e7),
      bits: BigInt(random.uint32()) << 20n,
    }));
    append(head, slot, samples);
    model.add(samples);
  }
  head.freezeGeneration(slot);
  for (const { bytes, expected } of frames) {
    const buffer = new SampleBuffer();
    reader.openFrame(bytes).read(0, -Infinity, Infinity, buffer);
    assert.deepEqual(contents(buffer), expected);
  }
});

test('a long series is read in pieces if it is in order, and as a whole if it is not', () => {
  const { head, reader } = createHead(2);
  const slot = head.openGeneration();
  const random = testRandom(6);
  const count = 400_000;
  // A series in order with a sample every 50 ms, and another one with 100,000 samples in random order, within a few
  // windows.
  for (let from = 0; from < count; from += 20_000) {
    const batch = head.stage(2, 25_000);
    batch.refs.set([0, 1]);
    batch.samplesEnd.set([20_000, 25_000]);
    for (let i = 0; i < 20_000; i++) {
      batch.timestampsMs[i] = BigInt((from + i) * 50);
      batch.valueBits[i] = (BigInt(random.uint32()) << 32n) | BigInt(from + i);
    }
    for (let i = 20_000; i < 25_000; i++) batch.timestampsMs[i] = BigInt(random.below(1e7));
    head.append(slot);
  }
  const frame = reader.openFrame(head.outlineSeries(slot, Uint32Array.of(0, 1)));
  const scratchBefore = head.stats().scratchBytes;
  const buffer = new SampleBuffer();
  assert.equal(frame.read(0, -Infinity, Infinity, buffer), count);
  for (const [i, [timestampMs, bits]] of contents(buffer).entries()) {
    if (timestampMs !== i * 50 || Number(bits & 0xffffffffn) !== i)
      assert.fail(`sample ${i} is ${timestampMs} ${bits}`);
  }
  // If everything was decoded and sorted at once, it would take 12.8 MB.
  assert.ok(
    head.stats().scratchBytes - scratchBefore < 5_000_000,
    `${head.stats().scratchBytes - scratchBefore} bytes`,
  );
  buffer.clear();
  const distinct = frame.read(1, -Infinity, Infinity, buffer);
  assert.ok(distinct > 98_000 && distinct <= 100_000, `${distinct} samples`);
  for (let i = 1; i < distinct; i++) {
    if ((buffer.timestampsMs[i - 1] as number) >= (buffer.timestampsMs[i] as number)) assert.fail(`order at ${i}`);
  }
});

test('a truncated frame is refused', () => {
  const { head, reader } = createHead(3);
  const slot = head.openGeneration();
  append(head, slot, [{ ref: 1, timestampMs: 5, bits: 3n }]);
  const frame = head.outlineSeries(slot, Uint32Array.of(0, 1, 2));
  for (let length = 0; length < frame.length; length++) {
    assert.throws(() => {
      const opened = reader.openFrame(frame.subarray(0, length));
      for (let i = 0; i < 3; i++) opened.read(i, 0, 10, new SampleBuffer());
    }, /HEAD_FRAME_CORRUPT/);
  }
});

test('punctual samples that seldom change are read rightly, wherever a range cuts them', () => {
  const random = testRandom(7);
  const { head, reader } = createHead(1);
  const slot = head.openGeneration();
  let timestampMs = 0;
  let bits = 0n;
  const samples = Array.from({ length: 1500 }, (): Sample => {
    if (random.below(25) === 0) bits = specialBits[random.below(specialBits.length)] as bigint;
    timestampMs += random.below(60) === 0 ? 15_001 : 15_000;
    return { ref: 0, timestampMs, bits };
  });
  const model = new Model();
  model.add(samples);
  append(head, slot, samples);
  head.freezeGeneration(slot);
  for (let i = 0; i < 300; i++) {
    const first = random.below(samples.length);
    const near = (index: number): number => (samples[index]?.timestampMs ?? timestampMs) + random.below(3) - 1;
    const startMs = near(first);
    const endMs = near(first + 1 + random.below(100));
    checkRead(model, 0, startMs, endMs, (into) => reader.readSeries(slot, 0, startMs, endMs, into));
  }
});

test('recent samples are the same from a restart point, also after the writer has overwritten it', () => {
  const random = testRandom(7);
  const { head, reader } = createHead(seriesCount);
  const slot = head.openGeneration();
  const refs = Uint32Array.from({ length: seriesCount }, (_, ref) => ref);
  const model = new Model();
  const bitsOf = [
    () => 0n,
    (timeMs: number) => BigInt(Math.abs(timeMs)) << 20n,
    () => specialBits[random.below(specialBits.length)] as bigint,
    () => (BigInt(random.below(2 ** 32)) << 32n) | BigInt(random.below(2 ** 32)),
  ];
  // Through two ends of windows, of which one is before 1970, and through chunks that become full.
  for (let timeMs = -windowMs - 700_000; timeMs < 700_000;) {
    const frame = reader.openFrame(head.outlineSeries(slot, refs));
    const outlinedMs = timeMs;
    const later: Sample[] = [];
    for (let left = 1 + random.below(random.below(8) === 0 ? 80 : 6); left > 0; left--) {
      const timestampMs = (timeMs += 5000 + (random.below(8) === 0 ? random.below(3000) : 0));
      later.push(...bitsOf.map((bits, ref) => ({ ref, timestampMs, bits: bits(timestampMs) })));
    }
    append(head, slot, later);
    for (const ref of refs) {
      const recent = model.read(ref, outlinedMs - 400_000, outlinedMs);
      const startMs = (recent[random.below(recent.length + 1)]?.[0] ?? outlinedMs) + random.below(2);
      const endMs = random.below(2) === 0 ? timeMs : startMs + random.below(200_000);
      checkRead(model, ref, startMs, endMs, (into) => frame.read(ref, startMs, endMs, into));
    }
    model.add(later);
  }
});
