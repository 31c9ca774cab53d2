import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Labels, Matcher, tenantLabel } from '../model/index.ts';
import { isSelected, SelectorTable } from './selectors.ts';

const names = ['a', 'b', tenantLabel];
const matcher = fc
  .tuple(
    fc.constantFrom(...names),
    fc.constantFrom('=', '!=', '=~', '!~'),
    fc.constantFrom('', 'x', 'xy', 'x|y|x', 'x|', 'x.*', 'xy.+', '.*y'),
  )
  .map((each) => new Matcher(...each));

test('a table finds each selector that matches, once', async () => {
  const values = fc.tuple(...names.map(() => fc.constantFrom('', 'x', 'y', 'xy', 'xyz')));
  await fc.assert(
    fc.property(fc.array(fc.array(matcher, { maxLength: 3 }), { maxLength: 30 }), values, (selectors, own) => {
      const table = new SelectorTable<number>();
      for (const [index, matchers] of selectors.entries()) table.add(matchers, index);
      const labels = Labels.of(names.map((name, at) => [name, own[at] ?? ''] as const));
      const expected = selectors.flatMap((matchers, index) => (isSelected([matchers], labels) ? index : []));
      assert.deepEqual(
        table.find(labels).sort((a, b) => a - b),
        expected,
      );
    }),
    { numRuns: 1000 },
  );
});

test('of thousands of selectors that name a series or a prefix each, few are tried', () => {
  const table = new SelectorTable<number>();
  for (let i = 0; i < 5000; i++) {
    const pod = i % 2 === 0 ? new Matcher('pod', '=', `web-${i}`) : new Matcher('pod', '=~', `web-${i}-.*`);
    table.add([new Matcher('__name__', '=', 'ready'), pod, new Matcher(tenantLabel, '=', '')], i);
  }
  assert.ok(table.longestCount <= 2);
});
