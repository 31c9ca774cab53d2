// Deltas of one series and millisecond. test/node/otlp.long.test.ts has exponential histograms, and what a node then answers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { mib } from '../../base/index.ts';
import {
  atMs,
  attributesOf,
  type Json,
  otlpJson,
  samplesIn,
  translated,
} from '../../../test/fixtures/wire/otlp-requests.ts';

const samplesOf = (request: Uint8Array): string[] =>
  samplesIn(translated(request)).map((sample) => sample.replace(/__temporality__="delta",?/, ''));
const deltas = (kind: string, ...points: Json[]): Json => ({
  name: 'd',
  [kind]: { aggregationTemporality: 1, dataPoints: points.map((point) => ({ ...atMs(1000), ...point })) },
});
const sumOf = (kind: string, ...points: Json[]): string[] => samplesOf(otlpJson({}, [deltas(kind, ...points)]));

test('each series and millisecond gets one sample, the sum of its deltas, however the request spells them', async () => {
  const delta = fc.record({
    name: fc.constantFrom('a.b', 'a_b', 'c'),
    id: fc.constantFrom('1', '2'),
    nanoseconds: fc.constantFrom(1_000_000, 1_999_999, 2_000_000),
    value: fc.integer({ min: -9, max: 9 }),
    isJobOfResource: fc.boolean(),
    isReversed: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(delta, { maxLength: 30, size: 'max' }), (all) => {
      const sums = new Map<string, number>();
      const resourceMetrics = all.map(({ name, id, nanoseconds, value, isJobOfResource, isReversed }) => {
        const sample = `${name.replace('.', '_')}{id="${id}",job="j",z="z"} % @${Math.floor(nanoseconds / 1e6)}`;
        sums.set(sample, (sums.get(sample) ?? 0) + value);
        const attributes = attributesOf({ id, z: 'z', ...(!isJobOfResource && { job: 'j' }) });
        const point = {
          timeUnixNano: nanoseconds,
          asInt: value,
          attributes: isReversed ? attributes.toReversed() : attributes,
        };
        const resource = { attributes: attributesOf(isJobOfResource ? { 'service.name': 'j' } : {}) };
        return { resource, scopeMetrics: [{ metrics: [{ ...deltas('sum', point), name }] }] };
      });
      const expected = [...sums].map(([sample, sum]) => sample.replace('%', String(sum)));
      assert.deepEqual(samplesOf(Buffer.from(JSON.stringify({ resourceMetrics }))).sort(), expected.sort());
    }),
  );
});

test('a sum has no start and all exemplars, and a stale marker does not end it', () => {
  const stale = { flags: 1, asInt: 99 };
  const counted = (value: number, startMs: number): Json => ({
    asInt: value,
    startTimeUnixNano: startMs * 1e6,
    exemplars: [{ ...atMs(1000), asInt: value }],
  });
  assert.deepEqual(sumOf('sum', stale, counted(1, 900), counted(2, 0), counted(4, 800)), [
    'd{} 7 @1000',
    ...[1, 2, 4].map((value) => `d{} # {} ${value} @1000`),
  ]);
  for (const kind of ['sum', 'exponentialHistogram']) assert.deepEqual(sumOf(kind, stale, stale), ['d{} stale @1000']);
});

test('cumulative values are not added up', () => {
  const dataPoints = [1, 2].map((asInt) => ({ ...atMs(1000), asInt }));
  const request = otlpJson({}, [{ name: 'c', sum: { aggregationTemporality: 2, dataPoints } }]);
  assert.deepEqual(samplesOf(request), ['c{} 1 @1000', 'c{} 2 @1000']);
});

test('histograms keep the bounds that all with observations have, so their buckets still ascend', () => {
  const points = [
    { count: 0, explicitBounds: [7], bucketCounts: [0, 0] },
    { count: 10, sum: 30, explicitBounds: [1, 2, 5], bucketCounts: [1, 2, 3, 4] },
    { count: 100, sum: 0.5, explicitBounds: [2, 3, 5], bucketCounts: [10, 20, 30, 40] },
  ];
  const expected = ['sum{} 30.5', 'count{} 110', 'bucket{le="2"} 13', 'bucket{le="5"} 66', 'bucket{le="+Inf"} 110'];
  assert.deepEqual(
    sumOf('histogram', ...points),
    expected.map((sample) => `d_${sample} @1000`),
  );
});

test('only deltas that share a millisecond are held, and they have a bound', () => {
  const request = (timeOf: (i: number) => number): Uint8Array =>
    otlpJson({}, [deltas('sum', ...Array.from({ length: 5000 }, (_, i) => ({ ...atMs(timeOf(i)), asInt: 1 })))]);
  assert.equal(
    translated(
      request((i) => Math.max(2, i)),
      mib,
    ).pointsCount,
    5000,
  );
  assert.throws(
    () =>
      translated(
        request(() => 1),
        mib,
      ),
    /WIRE_TOO_LARGE: adding up .* send fewer/,
  );
});
