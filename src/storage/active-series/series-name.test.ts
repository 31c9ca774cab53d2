import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeLabels, kindOf, Labels, tenantOf } from '../../model/index.ts';
import { SeriesName } from './series-name.ts';

const oneOf = (...values: string[]): fc.Arbitrary<string> => fc.constantFrom(...values);
const labelSets = fc.record({
  Zone: oneOf('', '', '', 'z'.repeat(300)),
  __name__: oneOf('up', 'upper', 'timbala_x', 'größe', 'm'.repeat(200)),
  __replica__: oneOf('', '', 'a'),
  __tenant__: oneOf('', '', 'shop', 'shoq'),
  __value_kind__: oneOf('', '', 'histogram', 'start'),
  job: oneOf('', 'timbala', 'node'),
});

test('tenant and metric are those of the labels, whatever was read before', async () => {
  const name = new SeriesName();
  await fc.assert(
    fc.property(
      labelSets,
      labelSets,
      fc.subarray(['__name__', '__tenant__', '__value_kind__', 'job'] as const),
      (one, other, changed) => {
        for (const given of [one, { ...one, ...Object.fromEntries(changed.map((key) => [key, other[key]])) }]) {
          const labels = Labels.of(given);
          const isOwn =
            ['up', 'timbala_x'].includes(labels.metricName) &&
            given.job === 'timbala' &&
            tenantOf(labels) === 'default';
          const { tenant, metric, isCounted } = name.read(encodeLabels(labels));
          assert.deepEqual(
            [tenant, metric, isCounted],
            [tenantOf(labels), labels.metricName, !isOwn && kindOf(labels) !== 'start'],
          );
        }
      },
    ),
    { numRuns: 1000 },
  );
});

test('a name is not taken for another whose characters are its bytes', () => {
  const name = new SeriesName();
  // With so many, some of them meet in the table of recent names.
  for (let n = 0; n < 20_000; n++) {
    const metric = Array.from(String(n), (digit) => String.fromCodePoint(0x100 + 0x41 * Number(digit))).join('');
    for (const each of [Buffer.from(metric).toString('latin1'), metric])
      assert.equal(name.read(encodeLabels(Labels.of({ __name__: each }))).metric, each);
  }
});
