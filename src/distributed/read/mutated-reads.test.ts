// What members send each other for a read, with any contents. The frames of their connection have the checksums.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { assertSurvivesMutations } from '../../../test/support/mutations.ts';
import { addBodies, Matcher, SampleBuffer, standInOf } from '../../model/index.ts';
import { bitmapOf } from './agreement.ts';
import { compressFrame, expandFrame } from './compressed-frames.ts';
import { readSampleFrame, SampleFrameWriter } from './sample-frame.ts';
import { compareSlices, encodeSlices, slicesOf } from './slice-digests.ts';
import { readTextFrame, writeTextFrames } from './text-frame.ts';
import { decodeWanted, encodeWanted } from './wanted.ts';

const ofRollups = (name: string): Uint8Array =>
  readFileSync(new URL(`../../../test/golden/rollups/${name}`, import.meta.url));

function sampleFrame(): Uint8Array {
  const writer = new SampleFrameWriter();
  for (const request of [0, 0, 1]) {
    const samples = new SampleBuffer(3);
    for (const i of [0, 1, 2]) {
      const encoded = new Uint8Array(40 + i).fill(i);
      const { high, low } = standInOf(encoded);
      samples.timestampsMs[i] = 1000 * i;
      samples.valueHalves.set([low, high], 2 * i);
      if (request === 1) addBodies(samples, [{ timestampMs: 1000 * i, encoded }]);
    }
    samples.count = 3;
    writer.add(request, Uint8Array.of(1, 97, 1, 98), samples, 0);
  }
  return writer.take();
}

test('mutated frames of samples, histograms and rollups', () =>
  assertSurvivesMutations([sampleFrame(), ofRollups('answer')], /^ANSWER_CORRUPT$/, (frame) => {
    for (const entry of readSampleFrame(frame))
      if ('timestampsMs' in entry) assert.equal(entry.values.length, entry.timestampsMs.length);
  }));

test('mutated frames of texts', () =>
  assertSurvivesMutations(
    [...writeTextFrames(['', 'job', 'é'.repeat(100)].map((text) => Buffer.from(text)))],
    /^ANSWER_CORRUPT$/,
    (frame) => [...readTextFrame(frame)],
  ));

test('mutated digests, of which no dispute lies outside of what was asked for', () => {
  const segments = [{ fromMs: 1, toMs: 1000, partitions: bitmapOf([3, 258]) }];
  const slices = [...slicesOf(segments, 500)];
  for (const slice of slices) for (const partition of [3, 258]) slice.add(partition, 7, partition);
  const valid = encodeSlices(slices);
  return assertSurvivesMutations([valid], /^(?:ANSWER_CORRUPT|DECODE_\w+)$/, (frame) => {
    const told = [valid, frame].map((each) => ({ segments, frame: each }));
    for (const { fromMs, toMs, partitions } of compareSlices(told, 500).disputes)
      assert.ok(
        1 <= fromMs && fromMs <= toMs && toMs <= 1000 && partitions.every((each) => each === 3 || each === 258),
      );
  });
});

test('mutated compressed frames, which expand to no more than was counted', () =>
  assertSurvivesMutations(
    [200, 2].map((count) => compressFrame(new TextEncoder().encode('job=node,'.repeat(count)))),
    /^ANSWER_CORRUPT$/,
    (frame) => {
      let countedBytes = 0;
      assert.equal(expandFrame(frame, (count) => (countedBytes += count)).length, countedBytes);
    },
  ));

test('mutated requests', () => {
  const matchers = [new Matcher('job', '=~', 'a.+|b')];
  const range = { startMs: 1, endMs: 1000 };
  const valid = [
    ofRollups('question'),
    encodeWanted({ kind: 'samples', requests: [{ matchers, ...range }], known: [new Uint8Array(32)] }),
    encodeWanted({
      kind: 'labels',
      request: { of: 'values', name: 'job', selectors: [matchers], ...range, limit: 10 },
    }),
    encodeWanted({ kind: 'digests', request: { selectors: [matchers, matchers], sliceMs: 500 } }),
  ];
  return assertSurvivesMutations(valid, /^WANTED_INVALID$/, decodeWanted);
});
