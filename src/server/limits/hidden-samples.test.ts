import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../../base/index.ts';
import { type HidingFacts, hidingProblems } from './hidden-samples.ts';

const cutoffMs = Date.parse('2026-06-10');
const file = { path: 'node.yml', lines: { '["timbala","limits","retention","1"]': 24 } };
const nothing = { timeMs: 2 * dayMs, horizonMs: null, removedBeforeMs: null, entries: [] };
const textsOf = (retention: Partial<HidingFacts['retention']>, more: Partial<HidingFacts> = {}): string[] =>
  hidingProblems({
    retention: { ...nothing, ...retention },
    oldestMs: cutoffMs - 30 * dayMs,
    limitsSource: file,
    keepsMs: [30 * dayMs, dayMs],
    cluster: undefined,
    ...more,
  }).map(({ what, remedy }) => `${what} ${remedy}`);
const entry = (removedBeforeMs: number | null) => ({
  entries: [
    { tenant: null, match: '{a="secret"}', keepMs: dayMs, hiddenBeforeMs: cutoffMs, removedBeforeMs, undoUntilMs: 0 },
  ],
});

test('a shortened --retention is reported with the member that has set it', () => {
  const [text = ''] = textsOf({ horizonMs: cutoffMs }, { cluster: { retentionSetBy: 'b:7946' } });
  assert.match(
    text,
    /of 2 days, as b:7946 has set it, hides the stored samples before 2026-06-10.*restart every member/,
  );
});

test('a shortened entry of a file is reported with its line, and without its selector', () => {
  const [text = ''] = textsOf(entry(cutoffMs - 400 * dayMs));
  assert.match(text, /some series before 2026-06-10.*node\.yml, line 24/);
  assert.doesNotMatch(text, /secret/);
});

test('retention that advances with the clock, hides nothing, or was confirmed to the command is no problem', () => {
  assert.deepEqual(textsOf({ horizonMs: cutoffMs, removedBeforeMs: cutoffMs - 1.1 * dayMs }), []);
  assert.deepEqual(textsOf(entry(cutoffMs - 2.2 * dayMs)), []);
  assert.deepEqual(textsOf({ horizonMs: cutoffMs, ...entry(null) }, { oldestMs: cutoffMs + dayMs }), []);
  assert.deepEqual(textsOf(entry(null), { limitsSource: 'command' }), []);
});
