// The bytes of samples that a flush could not write. They must be read for ever.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  addBodies,
  companionOf,
  decodeLabels,
  encodeExemplars,
  encodeLabels,
  Labels,
  standInBitsOf,
} from '../../../src/model/index.ts';
import { fillBuffer, plainSamples, type PlainSeries, staleMarker } from '../../fixtures/storage/parts.ts';
import { decodeRecords, encodeRecords } from '../../../src/storage/unflushed/records.ts';

const labels = Labels.of({ __name__: 'größe', job: 'a' });
const encoded = encodeExemplars([{ labels: Labels.of({ trace_id: 't' }), value: 0.5 }]);
const timestampMs = 1_798_675_200_000;
const plain: PlainSeries[] = [
  { labels: companionOf(labels, 'exemplar'), samples: [[timestampMs, standInBitsOf(encoded)]] },
  {
    labels,
    samples: [
      [-1, 1n << 63n],
      [timestampMs, staleMarker],
    ],
  },
];
const golden = Buffer.from(readFileSync(new URL('version-1.hex', import.meta.url), 'utf8').trim(), 'hex');

test('the records of version 1 are read', () => {
  const { tombstoneSeq, series } = decodeRecords(golden);
  const found = series.map(({ labelBytes, samples }) => ({
    labels: decodeLabels(labelBytes),
    samples: plainSamples(samples),
  }));
  assert.deepEqual([tombstoneSeq, found.map(textOf)], [300, plain.map(textOf)]);
  const bodies = series.map(({ samples }) => samples.bodies?.of(samples, 0));
  assert.deepEqual(bodies, [Buffer.from(encoded), undefined]);
});

const textOf = (series: PlainSeries): string => `${series.labels.toString()} ${series.samples.join(' ')}`;

test('and written', () => {
  const series = plain.map((each) => ({ labelBytes: encodeLabels(each.labels), samples: fillBuffer(each) }));
  for (const { samples } of series.slice(0, 1)) addBodies(samples, [{ timestampMs, encoded }]);
  assert.equal(Buffer.from(encodeRecords({ tombstoneSeq: 300, series })).toString('hex'), golden.toString('hex'));
});
