import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { testSeed } from '../../test/support/seeds.ts';
import { compileRegex, groupsOfMatch } from '../model/index.ts';
import { patternOf } from './patterns.ts';

const textOf = (...pieces: string[]) => fc.string({ unit: fc.constantFrom(...pieces), maxLength: 5 });

test('every expression matches and captures as in RE2, whichever engine runs it', async () => {
  const sources = textOf('a', 'b', ';', '-', '.', '|', '.*', '.+', '(.*)', '(.+)', '(a|ab|)', '(.)', '()');
  const agrees = fc.property(sources, fc.array(textOf('a', 'b', ';', '\n', '😀')), (source, texts) => {
    const ours = patternOf(source);
    const expected = compileRegex(source);
    for (const text of texts) {
      const match = expected.matcher(text);
      const groups = match.matches() ? groupsOfMatch(match) : null;
      assert.deepEqual([ours.test(text), ours.exec(text)?.join()], [groups !== null, groups?.join()]);
    }
  });
  await fc.assert(agrees, { seed: testSeed, numRuns: 2000 });
});

test('an expression that would make JavaScript backtrack without end is answered', () => {
  for (const source of ['(a|a)'.repeat(23), '.*'.repeat(20), '(a+)+'])
    assert.equal(patternOf(`${source}b`).test('a'.repeat(200)), false);
  for (const source of ['a)(b', '.**', '(a']) assert.throws(() => patternOf(source), /REGEX_INVALID/);
});
