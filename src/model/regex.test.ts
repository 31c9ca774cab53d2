import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Matcher } from './matcher.ts';
import { compileRegex, nativeRegExpOf, regexSizeOf } from './regex.ts';
import { SelectorBudget } from './selector-budget.ts';

const pieces = [
  'a',
  'bc',
  '.',
  '|',
  '(',
  '(?:',
  ')',
  '*',
  '+',
  '?',
  '{2}',
  '{0,9}',
  '{7,}',
  '[)]',
  '[]a]',
  '[^\\]]',
  '[[:alpha:](]',
];
const patterns = fc
  .array(fc.constantFrom(...pieces, '\\(', '\\Q)\\E', '\\pL', '\\b', '^', '$', '(?i)', '(', ')', '{30}'), {
    maxLength: 12,
  })
  .map((some) => some.join(''));

function compiledOrNothing(pattern: string): ReturnType<typeof compileRegex> | undefined {
  try {
    return compileRegex(pattern);
  } catch {
    return undefined;
  }
}

test('the estimated size is at least half of the compiled one', async () => {
  const holds = (pattern: string): boolean =>
    2 * regexSizeOf(pattern) >= (compiledOrNothing(pattern)?.programSize() ?? 0);
  await fc.assert(fc.property(patterns, holds), { numRuns: 500 });
  for (const inner of [...pieces.slice(-4), '\\)', '\\Q)\\E', 'a(?i)', 'a\\Q\\E'])
    assert.ok(holds(`(${'abcdefgh'.repeat(20)}${inner}){200}`), inner);
  for (const between of ['(?i)', '\\Q\\E', '*(?i)'])
    assert.ok(holds(`(${'abcdefgh'.repeat(20)})${between}{200}`), between);
});

test('a budget counts all expressions together, but neither lists nor prefixes', () => {
  const budget = new SelectorBudget('kept');
  const list = Array.from({ length: 40_000 }, (_, i) => `pod-${i}`).join('|');
  for (const free of [list, `(${list}).*`, `shop-(${list}):9100`, 'shop-.*'])
    assert.equal(new Matcher('a', '=~', free, budget).regexSize, 0);
  const large = (): Matcher => new Matcher('a', '=~', 'a{1000}'.repeat(40), budget);
  large();
  assert.throws(large, /INPUT_TOO_LARGE: the compiled size of the regular expressions exceeds the limit of 250,000/);
});

test('a long list with text around it matches what the whole expression matches', async () => {
  const list = ['a', 'ab', '', 'b\\.', ...Array.from({ length: 250 }, (_, i) => `pod${i}`)].join('|');
  const texts = fc.array(fc.string({ unit: fc.constantFrom('a', 'b', 'c', '.', '(', 'A'), maxLength: 5 }), {
    minLength: 30,
  });
  const short = fc
    .array(fc.constantFrom(...pieces, '\\b', '^', '$', '(?i)', '\\', '\\['), { maxLength: 3 })
    .map((some) => some.join(''));
  await fc.assert(
    fc.property(fc.oneof(fc.constant(''), short), short, texts, (start, end, values) => {
      const pattern = `${start}(${list})${end}`;
      const whole = compiledOrNothing(pattern);
      if (!whole) return assert.throws(() => new Matcher('a', '=~', pattern), /REGEX_INVALID/);
      const matcher = new Matcher('a', '=~', pattern);
      for (const value of values) assert.equal(matcher.matches(value), whole.testExact(value), value);
    }),
    { numRuns: 200 },
  );
});

test('an expression with many states caches few of them', () => {
  const compiled = compileRegex('.*a.{16}');
  for (let i = 0; i < 5000; i++) compiled.testExact((i * 2_654_435_761).toString(2).replaceAll('1', 'a'));
  assert.ok(compiled.re2().dfa.stateCount < 2000);
});

test("JavaScript's engine gives RE2's matches and groups for each pattern that it takes", async () => {
  const simple = fc
    .array(fc.constantFrom('a', 'b', '-', '.', '\\.', '.*', '.+', '|', '(', ')', '(a|ab|)', '*', '\\'), {
      maxLength: 7,
    })
    .map((some) => some.join(''));
  const texts = fc.array(fc.string({ unit: fc.constantFrom('a', 'b', '.', '\n', '😀'), maxLength: 6 }), {
    minLength: 30,
  });
  let takenCount = 0;
  await fc.assert(
    fc.property(simple, texts, (pattern, values) => {
      const native = nativeRegExpOf(pattern);
      if (!native) return;
      takenCount++;
      const whole = compileRegex(pattern);
      for (const value of values) {
        const match = whole.matcher(value);
        const groups = match.matches()
          ? Array.from({ length: match.groupCount() + 1 }, (_, i) => match.group(i))
          : undefined;
        assert.deepEqual(
          native.exec(value)?.map((group) => group ?? null),
          groups,
          value,
        );
      }
    }),
    { numRuns: 1000 },
  );
  assert.ok(takenCount > 200 && nativeRegExpOf('.*abc.*'));
  for (const slow of ['.*a.*b', '.*a.*b.*', '.*\\.*']) assert.equal(nativeRegExpOf(slow), undefined, slow);
});

test('a pattern is compiled once, until others have displaced it', () => {
  const list = 'a|b|c';
  const { alternatives } = new Matcher('a', '=~', list);
  assert.equal(new Matcher('b', '!~', list).alternatives, alternatives);
  // Each of these may cache 4 MiB of states.
  for (let i = 0; i < 9; i++) assert.ok(new Matcher('a', '=~', `a{1000}${i}`).regexSize > 4000);
  assert.notEqual(new Matcher('a', '=~', list).alternatives, alternatives);
});
