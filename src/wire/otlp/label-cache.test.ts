import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter, kib, mib } from '../../base/index.ts';
import { FieldReader } from '../field-reader.ts';
import { writeBytes, writeMessage } from '../field-writer.ts';
import { protobufOfJson } from './json.ts';
import { LabelCache } from './label-cache.ts';
import { atMs, attributesOf, otlpJson, samplesIn } from '../../../test/fixtures/wire/otlp-requests.ts';
import { resourceLabelsOf } from './series-labels.ts';
import { translateOtlp } from './translate.ts';

test('cached attributes give the right labels for each target and kind of metric, also when the cache is full', () => {
  for (const bytesMax of [0, 2 * kib, mib]) {
    const cache = new LabelCache(bytesMax);
    for (let round = 0; round < 2; round++) {
      for (const job of ['a', 'b']) {
        const dataPoints = ['x', 'y', 'z'].map((le) => ({
          ...atMs(1000),
          asInt: 0,
          count: 1,
          attributes: attributesOf({ le }),
        }));
        const metrics = [
          { name: 'g', gauge: { dataPoints } },
          { name: 'h', histogram: { aggregationTemporality: 2, dataPoints: dataPoints.slice(1, 2) } },
        ];
        const request = protobufOfJson(otlpJson({ 'service.name': job }, metrics));
        assert.deepEqual(samplesIn(translateOtlp(request, mib, cache)), [
          `g{job="${job}",le="x"} 0 @1000`,
          `g{job="${job}",le="y"} 0 @1000`,
          `g{job="${job}",le="z"} 0 @1000`,
          `h_count{job="${job}",le="y"} 1 @1000`,
          `h_bucket{job="${job}",le="+Inf"} 1 @1000`,
        ]);
      }
    }
  }
});

test('two lists of attributes with one hash keep their own labels', () => {
  const fieldOf = (value: string): Uint8Array => {
    const text = new ByteWriter();
    const attribute = new ByteWriter();
    const field = new ByteWriter();
    writeBytes(text, 1, value);
    writeBytes(attribute, 1, 'id');
    writeMessage(attribute, 2, text);
    writeMessage(field, 7, attribute);
    return field.view();
  };
  const seen = new Map<number, string>();
  let pair: string[] | undefined;
  for (let i = 1; !pair; i++) {
    const value = String(i ** 3);
    const hash = FieldReader.of(fieldOf(value)).rawHash();
    if (seen.has(hash)) pair = [seen.get(hash) as string, value];
    seen.set(hash, value);
  }
  const cache = new LabelCache(mib);
  const resource = cache.resourceOf('', () => resourceLabelsOf([], undefined, cache.settings));
  for (const value of [...pair, ...pair])
    assert.deepEqual(cache.labelsOf(resource, FieldReader.of(fieldOf(value))).pairs, ['id', value]);
});
