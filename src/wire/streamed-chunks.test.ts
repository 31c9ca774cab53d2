import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ChunkFrameWriter, encodeLabelFields, readChunkFrames } from './index.ts';

const labels = [
  ['__name__', 'up'],
  ['é', ''],
] as const;

interface Frame {
  readonly queryIndex: number;
  readonly labels: string[][];
  readonly chunks: {
    readonly encoding: number;
    readonly minTimeMs: number;
    readonly maxTimeMs: number;
    readonly data: string;
  }[];
}

/** `sizes`: sizes of the pieces in which the bytes arrive. The last size repeats. */
async function read(bytes: Uint8Array, sizes: readonly number[]): Promise<Frame[]> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0, i = 0; at < bytes.length; i++) {
      const size = sizes[Math.min(i, sizes.length - 1)] as number;
      yield bytes.subarray(at, at + size);
      at += size;
    }
  }
  const frames: Frame[] = [];
  for await (const { queryIndex, labels: pairs, chunks } of readChunkFrames(pieces())) {
    frames.push({
      queryIndex,
      labels: pairs.map((pair) => pair.map((text) => Buffer.from(text).toString())),
      chunks: chunks.map((chunk) => ({ ...chunk, data: Buffer.from(chunk.data).toString('hex') })),
    });
  }
  return frames;
}

const chunk = fc.record({
  encoding: fc.constantFrom(1, 2, 3),
  minTimeMs: fc.integer({ min: -(2 ** 45), max: 2 ** 45 }),
  maxTimeMs: fc.integer({ min: 0, max: 2 ** 52 }),
  data: fc.uint8Array({ maxLength: 300 }),
});

function encode(
  drawn: readonly (readonly { encoding: number; minTimeMs: number; maxTimeMs: number; data: Uint8Array }[])[],
): Uint8Array {
  const writer = new ChunkFrameWriter();
  for (const [queryIndex, chunks] of drawn.entries()) {
    writer.begin(queryIndex, encodeLabelFields(labels));
    for (const each of chunks) writer.add(each);
    writer.finish();
  }
  return writer.take();
}

test('frames are read correctly, however their bytes arrive', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(fc.array(fc.array(chunk, { maxLength: 5 }), { maxLength: 6 }), sizes, async (drawn, pieces) => {
      const frames = await read(encode(drawn), pieces);
      const expected = drawn.map((chunks, queryIndex) => ({
        queryIndex,
        labels: labels.map((pair) => [...pair]),
        chunks: chunks.map((each) => ({ ...each, data: Buffer.from(each.data).toString('hex') })),
      }));
      assert.deepEqual(frames, expected);
    }),
  );
});

test('a truncated or damaged answer does not look complete', async () => {
  const bytes = encode([[{ encoding: 1, minTimeMs: 1, maxTimeMs: 2, data: Uint8Array.of(1, 2, 3) }]]);
  await assert.rejects(
    read(bytes.subarray(0, bytes.length - 1), [100]),
    /WIRE_CORRUPT: the response ends in the middle of a frame/,
  );
  bytes[bytes.length - 1] = 9;
  await assert.rejects(read(bytes, [100]), /WIRE_CORRUPT: the checksum of a frame is wrong/);
  await assert.rejects(
    read(Uint8Array.of(255, 255, 255, 255, 15, 0), [100]),
    /WIRE_CORRUPT: a frame of 4294967295 bytes/,
  );
});
