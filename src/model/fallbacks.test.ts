import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onBug, TimbalaError } from '../base/index.ts';
import { fallbackOf } from './fallbacks.ts';

const ofMember = (message: string): TimbalaError =>
  new TimbalaError('READ_NOT_SHARED', `b: READ_NOT_SHARED: ${message}`);

test('each error of a shortcut has a reason, and an unexpected one is reported as a bug', () => {
  const bugs: Error[] = [];
  using _ = onBug((bug) => bugs.push(bug));
  const table: [unknown, string][] = [
    [new TimbalaError('PARTIAL_INEXACT', 'a tie'), 'inexact'],
    [ofMember('PARTIAL_INEXACT: a tie'), 'inexact'],
    [ofMember('QUERY_TIMEOUT: late'), 'timeout'],
    [ofMember('FRAGMENT_TOO_LARGE: much'), 'too_large'],
    [ofMember('FRAGMENT_UNKNOWN: another plan'), 'old_member'],
    [ofMember('PROMQL_EXECUTION: x{a="READ_SCATTERED: "}'), 'query_error'],
    [ofMember('some histograms are missing on this node'), 'data_unreadable'],
    [new TimbalaError('READ_SCATTERED', 'b: pairs'), 'scattered'],
    [new TimbalaError('QUERY_TOO_MUCH_MEMORY', 'much'), 'too_large'],
    [new TimbalaError('PART_CORRUPT', 'DECODE_SHORT: in part 3'), 'data_unreadable'],
    [new TimbalaError('FRAGMENT_CORRUPT', 'odd'), 'bug'],
    [new TypeError('odd'), 'bug'],
    [new Error('odd'), 'bug'],
  ];
  for (const [error, reason] of table) assert.equal(fallbackOf(error).reason, reason, String(error));
  assert.equal(bugs.length, 3);
});
