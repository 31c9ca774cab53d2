import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../test/support/seeds.ts';
import { codeOf } from '../base/index.ts';
import { decodeLabels, encodeLabels, LabelsDecoder } from './label-bytes.ts';
import { Labels } from './labels.ts';

function outcomeOf(decode: () => Labels): unknown {
  try {
    return decode().pairs;
  } catch (error) {
    return codeOf(error);
  }
}

test('a decoder of many label sets gives and refuses what a single decoding does', () => {
  const random = testRandom();
  const values = ['a', 'b', 'ab', 'ä', '\u0001a', 'x'.repeat(127), 'x'.repeat(128)];
  const decoder = new LabelsDecoder();
  for (let count = 0; count < 5000; count++) {
    const names = ['__name__', 'job', 'pod'].filter(() => random.below(10) > 0);
    const labels = Labels.of(
      Object.fromEntries(names.map((name) => [name, values[random.below(values.length)] ?? ''])),
    );
    let bytes = encodeLabels(labels);
    if (random.below(8) === 0) bytes[random.below(bytes.length || 1)] = random.below(4);
    if (random.below(8) === 0) bytes = bytes.subarray(0, random.below(bytes.length || 1));
    assert.deepEqual(
      outcomeOf(() => decoder.decode(bytes)),
      outcomeOf(() => decodeLabels(bytes)),
    );
  }
});
