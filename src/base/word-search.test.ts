import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasWords, wordsOf } from './word-search.ts';

test('words are found anywhere, but a label with its value only whole', () => {
  const cases: [search: string, text: string, isFound: boolean][] = [
    ['CRIT disk', 'DiskFull severity=critical', true],
    ['severity=critical', 'severity=critical-ish', false],
    ['severity=critical', 'old_severity=critical', false],
    ['severity=critical', 'severity=critical-ish\nseverity=critical', true],
    ['{job="api"}', 'up{job="api", env="a"} == 0', true],
    ['severity=', 'severity=critical', true],
    ['up==0', 'up==0.5', true],
  ];
  for (const [search, text, isFound] of cases)
    assert.equal(hasWords([text], wordsOf(search)), isFound, `${search} in ${text}`);
});
