// Each offered line is put into the file as its text says. The file must then be valid, and have the setting.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filesOf } from '../../../sim/scrape/written.ts';
import { ConfigFile } from '../../documents/yaml/index.ts';
import type { OfferedLine } from '../common/feature.ts';
import { parseNodeFile } from '../sections.ts';
import { offeredLine } from './offered-line.ts';

const parsed = (text: string) => parseNodeFile('c.yml', { ...filesOf({ 'c.yml': text }), checkTls() {} });

function pasted(text: string, { line, where }: OfferedLine): string {
  const lines = text.split('\n');
  const index = Number(/line (\d+)$/.exec(where)?.[1] ?? 1) - 1;
  if (where.startsWith('at the end')) return `${text}\n${line}`;
  if (where.startsWith('into the section')) return lines.toSpliced(index + 1, 0, line).join('\n');
  if (where.startsWith('in place of')) return lines.with(index, line).join('\n');
  const section = /brace of (\w+) in/.exec(where)?.[1] ?? '';
  return text.replace(new RegExp(`${section}[^{]*\\{`), `$&${line}`);
}

test('an offered line gives a valid file with that setting, however the file is written', () => {
  const files = [
    '{}',
    'scrape_configs: []',
    'timbala:\n    limits:\n        series: 5\nglobal:\n scrape_interval: 1m',
    'global: {scrape_interval: 1m}\ntimbala: {limits: {series: 5}}',
    '{\n  "global": {},\n  "timbala": {"limits": {"series": 5}}\n}',
    'timbala:\n  forward: []\n  backup:\n    # url: /b\n  limits: {series: 5}\nalerting:\nrule_files:',
    'timbala:\n  # backup: {url: /b}\nglobal:',
  ];
  const offers = [
    [['timbala', 'forward'], 'null', null],
    [['timbala', 'backup'], 'null', null],
    [['alerting'], 'null', null],
    [['rule_files'], '[]', []],
    [['global', 'rule_query_offset'], '30s', '30s'],
  ] as const;
  for (const text of files) {
    for (const [at, value, expected] of offers) {
      const before = parsed(text);
      const changed = pasted(text, offeredLine(before, at, value));
      const after = parsed(changed);
      const valueAt = (content: unknown, keys: readonly string[]) => ConfigFile.of(content, '').valueAt(keys);
      assert.deepEqual([after.mistake, valueAt(after.content, at)], [undefined, expected], changed);
      assert.deepEqual(valueAt(after.content, ['timbala', 'limits']), valueAt(before.content, ['timbala', 'limits']));
      if (expected === null) assert.ok(after.declined.includes(at.join('.')), changed);
    }
  }
});
