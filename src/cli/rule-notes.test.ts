import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../base/index.ts';
import { groupsOfFile } from '../rules/index.ts';
import { loadNodeFile } from '../server/index.ts';
import { offsetNote, stepNote } from './rule-notes.ts';

const text = `groups:
- name: late
  rules:
  - {record: open, expr: '1 + sum(max_over_time(rate(a[1m:])[1h:1m]))'}
  - {alert: Fixed, expr: 'max_over_time(a[1h:1m]) + max_over_time(a[1h:(1m*2)])'}
- {name: prompt, query_offset: 0s, rules: [{record: quick, expr: a}]}`;
const groups = groupsOfFile({ namespace: '', path: '', text }).map((group) => ({ ...group, path: 'r.yml' }));
const { parseNodeFile } = await loadNodeFile();

function settingsOf(global: object, isScraping = true) {
  const readText = (): string => JSON.stringify({ global, scrape_configs: [{ job_name: 'a' }] });
  const files = { readText, findFiles: () => [], variable: () => undefined, checkTls() {} };
  return parseNodeFile('node.yml', files, isScraping).settings;
}

test('a node that scrapes is told which rules have the default offset', () => {
  const note = offsetNote(groups, settingsOf({})).join('\n');
  assert.match(note, /30s ago.*\n {2}r.yml, group "late": "open", "Fixed"\n.*\n {2}rule_query_offset: 5s$/);
  for (const settings of [settingsOf({}, false), settingsOf({ rule_query_offset: '30s' })])
    assert.deepEqual(offsetNote(groups, settings), []);
});

test('rules are named if Prometheus would give their subquery another step', () => {
  const settings = settingsOf({ evaluation_interval: '15s' }, false);
  const note = stepNote(groups, settings, minuteMs).join('\n');
  assert.match(note, /1m here and 15s .*\n {2}r.yml, group "late": "open"\n.*\n {2}--evaluation-interval=15s$/);
  assert.deepEqual([stepNote(groups, settings, 15_000), stepNote(groups, settingsOf({}), minuteMs)], [[], []]);
});
