import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib, mib } from '../../base/index.ts';
import { addBodies, SampleBuffer, standInOf } from '../../model/index.ts';
import { type FrameEntry, readSampleFrame, SampleFrameWriter } from './sample-frame.ts';

test('histograms survive a round trip, in frames of limited size however large they are', () => {
  const labelBytes = Uint8Array.of(1, 2, 3);
  const encoded = Array.from({ length: 200 }, (_, i) => new Uint8Array(i % 3 === 0 ? 60 * kib : 30 + i).fill(i % 128));
  const samples = new SampleBuffer(encoded.length);
  for (const [i, each] of encoded.entries()) {
    const { high, low } = standInOf(each);
    samples.timestampsMs[i] = i;
    samples.valueHalves.set([low, high], 2 * i);
    addBodies(samples, [{ timestampMs: i, encoded: each }]);
  }
  samples.count = encoded.length;
  const writer = new SampleFrameWriter();
  const frames: Uint8Array[] = [];
  for (let from = 0; from < samples.count;) {
    from = writer.add(7, labelBytes, samples, from);
    if (writer.isFull) frames.push(writer.take());
  }
  if (!writer.isEmpty) frames.push(writer.take());
  assert.ok(frames.length > 2 && frames.every(({ length }) => length < 1.2 * mib), `${frames.map((f) => f.length)}`);
  const entries = frames.flatMap((frame) => [...readSampleFrame(frame)] as FrameEntry[]);
  assert.ok(entries.every(({ request }) => request === 7));
  assert.deepEqual(
    entries.flatMap(({ timestampsMs }) => [...timestampsMs]),
    encoded.map((_, i) => i),
  );
  const found = entries.flatMap(({ bodies = [] }) => bodies);
  assert.ok(
    found.length === encoded.length && found.every((each, i) => Buffer.compare(each, encoded[i] ?? each) === 0),
  );
});
