import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Labels } from './labels.ts';
import { matchersOf, type PlainSelector } from './matcher.ts';
import { joinSelectors } from './permitted.ts';

const textsOf = (selectors: readonly PlainSelector[]): string[] => selectors.map((each) => matchersOf(each).join());

test('selectors that differ in one value become one, whatever the order of their matchers', () => {
  const joined = joinSelectors([
    [
      ['namespace', '=', 'shop'],
      ['env', '=', 'live'],
    ],
    [
      ['env', '=', 'live'],
      ['namespace', '=', 'a.b|c'],
    ],
    [['job', '=', 'node']],
    [['job', '=', 'node']],
  ]);
  assert.deepEqual(textsOf(joined).sort(), [String.raw`env="live",namespace=~"a\\.b\\|c|shop"`, 'job="node"']);
});

test('selectors that were joined already, or list their values, are joined again', () => {
  const ofTeam = (team: string) => joinSelectors([[['namespace', '=', `${team}.live`]], [['namespace', '=', team]]]);
  const joined = joinSelectors([
    ...ofTeam('a'),
    ...ofTeam('b'),
    [['namespace', '=~', '(c|d)']],
    [['namespace', '=~', 'e.*']],
  ]);
  assert.deepEqual(textsOf(joined), [String.raw`namespace=~"a|a\\.live|b|b\\.live|c|d"`, 'namespace=~"e.*"']);
});

test('joined selectors permit the same series', async () => {
  const values = ['', 'a', 'b', '.', 'a|b', '\\'];
  const matcher = fc.oneof(
    {
      weight: 4,
      arbitrary: fc.tuple(fc.constantFrom('x', 'y'), fc.constant('=' as const), fc.constantFrom(...values)),
    },
    fc.tuple(
      fc.constantFrom('x', 'y'),
      fc.constantFrom('!=' as const, '=~' as const),
      fc.constantFrom('a', 'a|b', '.', 'a|', String.raw`a\|b|\.`, String.raw`\\|b`),
    ),
  );
  const selectors = fc.array(fc.array(matcher, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 8 });
  const series = values.flatMap((x) => values.map((y) => Labels.of({ ...(x && { x }), ...(y && { y }) })));
  const permittedBy = (all: readonly PlainSelector[]): Labels[] => {
    const compiled = all.map(matchersOf);
    return series.filter((labels) => compiled.some((each) => each.every((one) => one.matchesLabels(labels))));
  };
  const property = fc.property(selectors, (given) => {
    const joined = joinSelectors(given);
    assert.deepEqual(permittedBy(joined), permittedBy(given));
    assert.deepEqual(permittedBy(joinSelectors([...joined, ...given])), permittedBy(given));
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
