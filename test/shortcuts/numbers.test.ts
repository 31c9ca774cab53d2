// The quick ways to sort values and to write numbers give what the plain ways give.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { TextWriter } from '../../src/export/text.ts';
import { compareUtf8 } from '../../src/model/index.ts';
import { LimitedQueryControl } from '../../src/promql/index.ts';
import { FoundTexts } from '../../src/storage/reader/found-labels.ts';
import { testSeed } from '../support/seeds.ts';

const runs = { seed: testSeed, numRuns: 2000 };

test('values of labels are in the order of UTF-8, with and without surrogates', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'aZ0é\ufb01\uffff😀'), maxLength: 3 });
  await fc.assert(
    fc.property(fc.uniqueArray(text, { maxLength: 4 }), (texts) => {
      const found = new FoundTexts(undefined, new LimitedQueryControl());
      for (const each of texts) found.add(each);
      assert.deepEqual(found.sorted(), texts.toSorted(compareUtf8));
    }),
    runs,
  );
});

test('an export writes numbers as String does', async () => {
  const nearPower = fc.tuple(fc.integer({ min: 1, max: 9 }), fc.nat(16), fc.integer({ min: -1, max: 1 }));
  const number = fc.oneof(
    fc.maxSafeInteger(),
    fc.double(),
    nearPower.map(([digit, power, off]) => digit * 10 ** power + off),
  );
  await fc.assert(
    fc.property(fc.array(number, { minLength: 20 }), (numbers) => {
      const writer = new TextWriter();
      for (const each of numbers) writer.number(each);
      assert.equal(
        Buffer.from(writer.take()).toString(),
        numbers.map((each) => (Object.is(each, -0) ? '-0' : each)).join(''),
      );
    }),
    { ...runs, numRuns: 300 },
  );
});
