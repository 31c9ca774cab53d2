import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorCode, onBug, TimbalaError } from '../base/index.ts';
import { fallbackOf } from './fallbacks.ts';

const ofMember = (causeCode?: ErrorCode): TimbalaError =>
  new TimbalaError('READ_NOT_SHARED', { what: 'b: READ_NOT_SHARED: READ_SCATTERED: the text says nothing', causeCode });

test('each error of a shortcut has a reason, and an unexpected one is reported as a bug', () => {
  const bugs: Error[] = [];
  using _ = onBug((bug) => bugs.push(bug));
  const table: [unknown, string][] = [
    [new TimbalaError('PARTIAL_INEXACT', 'a tie'), 'inexact'],
    [ofMember('PARTIAL_INEXACT'), 'inexact'],
    [ofMember('QUERY_TIMEOUT'), 'timeout'],
    [ofMember('FRAGMENT_TOO_LARGE'), 'too_large'],
    [ofMember('FRAGMENT_UNKNOWN'), 'old_member'],
    [ofMember('PROMQL_EXECUTION'), 'query_error'],
    [ofMember('READ_INCOMPLETE'), 'data_unreadable'],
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
