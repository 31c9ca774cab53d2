import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commentsOf, proseProblems } from './words.mjs';

const linesWithProblems = (text, file) => Array.from(proseProblems(text, file), ([line]) => line);

test('riddles are found, and plain sentences are not', () => {
  for (const riddle of [
    'Who read, or sent copies, meanwhile is refused.',
    'A node who is down gets hints.',
    'It is sent to whoever asks.',
    'Two owners are waited for.',
    '| a | What of the log has not been flushed is written first |',
    `${'word '.repeat(46)}.`,
  ]) {
    assert.deepEqual(linesWithProblems(`# Title\n\n${riddle}\n`), [3], riddle);
  }
  for (const plain of [
    'Who may connect?',
    'What is promised',
    'The node waits for two owners.',
    '`ingester` is a field.',
    '```\nwhoever\n```',
    `${'word '.repeat(30)}.\n${'word '.repeat(30)}.`,
    `${'| many words in a cell '.repeat(20)}|`,
  ]) {
    assert.deepEqual(linesWithProblems(`# Title\n\n${plain}\n`), [], plain);
  }
});

test('pages for operators must use the terms of the trade, except in code and in the targets of links', () => {
  for (const text of ['Add a log-in.', 'Trust your authority.', 'Open the page *Status*.', 'The others step in.']) {
    for (const file of ['README.md', 'docs/operating/senders/alloy.md'])
      assert.deepEqual(linesWithProblems(text, file), [1], text);
    assert.deepEqual(linesWithProblems(text, 'docs/decisions/0024-log-in.md'), [], text);
  }
  for (const text of ['[Log in](log-in.md) first.', 'Set `--processors`.', 'Follow the steps in the guide.'])
    assert.deepEqual(linesWithProblems(text, 'README.md'), [], text);
});

test('a sentence can be allowed, and the next paragraph is checked again', () => {
  const allowed = '<!-- words: allow -->\nIt is sent to whoever asks.\n\nIt is sent to whoever asks.\n';
  assert.deepEqual(linesWithProblems(allowed), [4]);
  assert.deepEqual(linesWithProblems('It is sent to whoever asks. <!-- words: allow -->'), []);
});

test('comments of sources are read on their lines, and code is not', () => {
  const source = [
    '// Keeps samples.',
    "const url = 'http://whoever';",
    '/** Sends it. */',
    '  /**',
    '   * Two lines',
    '   */',
    'call(); // why',
  ];
  assert.equal(commentsOf(source.join('\n')), 'Keeps samples.\n\nSends it. \n\nTwo lines\n\nwhy');
});
