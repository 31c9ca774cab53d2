// Version 1 of docs/formats/pieces.md, and the content of the state file `filled`. The bytes were made from those pages, without
// Timbala's code. The files of a piece are those of a part, which has golden data of its own.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Codec, decode, encode } from '../../../src/cluster/codec.ts';
import { filledCodec } from '../../../src/cluster/fill/filled.ts';
import { fillStatusCodec } from '../../../src/cluster/fill/progress.ts';
import {
  chunkQuestion,
  fillingQuestion,
  offerQuestion,
  pieceEndQuestion,
  pieceQuestion,
} from '../../../src/cluster/fill/questions.ts';
import { PartitionSet } from '../../../src/cluster/partition-set.ts';

const golden = JSON.parse(readFileSync(join(import.meta.dirname, 'messages.json'), 'utf8')) as Record<string, string>;
const partitions = new PartitionSet([1, 3, 9]);
const window = { startMs: 1_769_472_000_000, endMs: 1_772_236_800_000 };

function holds<Value>(name: string, codec: Codec<Value>, value: Value): void {
  test(`${name} has the same bytes`, () => {
    const bytes = Uint8Array.from(Buffer.from(golden[name] ?? '', 'hex'));
    assert.deepEqual(encode(codec, value), bytes);
    assert.deepEqual(encode(codec, decode(codec, bytes)), bytes);
  });
}

holds('filling', fillingQuestion.request, { partitions });
holds('offer', offerQuestion.reply, { partitions, windows: [{ ...window, sizeBytes: 70_000 }] });
holds('piece', pieceQuestion.request, {
  pieceId: 300,
  ...window,
  fromMs: window.startMs + 7_200_000,
  partitions,
  samplesCounts: [0, 200, 5],
});
holds('piece-reply', pieceQuestion.reply, { fileSizes: [310, 900, 70_000] });
holds('piece-chunk', chunkQuestion.request, {
  pieceId: 300,
  chunk: { file: 2, offset: 524_288, sizeBytes: 1000 },
  isBusy: true,
});
holds('piece-end', pieceEndQuestion.request, { pieceId: 300 });
holds('fill-status', fillStatusCodec, {
  windowsCount: 120,
  windowsDoneCount: 30,
  sizeBytes: 4000,
  doneBytes: 1000,
  leftMs: 90_000,
  trouble: undefined,
});
holds('filled', filledCodec, { clusterId: 'c'.repeat(32), store: '5'.repeat(32), partitions, rest: new Uint8Array(0) });
