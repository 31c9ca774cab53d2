// Version 1 of docs/formats/documents.md. The files and the figures were made from that page, without Timbala's code.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { DocumentSet, factChange, writtenNamesIn } from '../../../src/documents/index.ts';
import { Labels } from '../../../src/model/index.ts';
import { stateSamplesOf, storedAlerts, storedIdsOf } from '../../../src/rules/alerts.ts';
import { partitionOf, slotsOf, withGlobal } from '../../../src/rules/definitions.ts';
import { parseGroup, type RuleSample } from '../../../src/rules/index.ts';
import { usualGlobal } from '../../../src/rules/settings/index.ts';
import { stateFiles, StateFiles } from '../../../src/storage/index.ts';
import { loadDisk } from '../releases/disk-files.ts';

const disk = loadDisk(join(import.meta.dirname, 'files'));
const content = new StateFiles(disk, assert.ifError, '.').load(stateFiles.documents.name) ?? assert.fail('no file');
const saved: Uint8Array[] = [];
const documents = new DocumentSet(content, async (bytes) => void saved.push(bytes));

test('the file is read, and written in the same way', async () => {
  assert.deepEqual(
    documents.all.map(({ name, version, isFromFile }) => [name, version, isFromFile]),
    [
      ['global', 1, true],
      ['rules/default/a%2Fb/gone', 2, false],
      ['rules/default/a%2Fb/z%C3%BC', 300, false],
    ],
  );
  assert.equal(documents.hash, 'ecce0a101885e19e351114b2ccdd3f85');
  assert.deepEqual(writtenNamesIn(content).slice(-3), ['old', 'new', 'older']);
  await documents.change(() => [], new Map([['global', 'seen']]));
  assert.deepEqual(saved, [content]);
});

test('a group keeps its partition, its slots and the ids of its rules', () => {
  const group = withGlobal(parseGroup(documents.present[1]?.text ?? '', '', 'a/b'), usualGlobal, '');
  assert.deepEqual(
    [partitionOf(group), slotsOf(group)(59_999), group.rules[0]?.id],
    [12_437, 17_000, '762d5021bb5451e3'],
  );
});

test('the state of alerts is read, also without the series that 0.3.0 lacks, and written in the same way', () => {
  const [rule] = parseGroup('{name: g, rules: [{alert: A, expr: up, for: 2m}]}', '', 'n').rules;
  assert.equal(rule?.kind, 'alerting');
  const lines = readFileSync(join(import.meta.dirname, 'alert-state.txt'), 'utf8')
    .trim()
    .split('\n');
  const samples = lines.map((line) => {
    const [name = '', pairs = '', seconds, value] = line.replace('ID', rule.id).split(/\{|\} | (?=-?\d)/);
    const own = [...pairs.matchAll(/(\w+)="(.*?)"/g)].map(([, label = '', text = '']) => [label, text] as const);
    return { labels: Labels.of([['__name__', name], ...own]), timeMs: Number(seconds) * 1000, value: Number(value) };
  });
  const stored = storedIdsOf(rule).map((id) => samples.filter(({ labels }) => labels.get('rule_id') === id));
  const alerts = storedAlerts(rule, stored, 600_000);
  assert.deepEqual(
    alerts.map((each) => [each.labels.toObject(), each.state, each.activeAtMs, each.seenAtMs, each.absentSinceMs]),
    [
      [{ pod: 'seen', rule_id: 'own' }, 'firing', 120_000, 600_000, undefined],
      [{ pod: 'kept' }, 'firing', 60_000, 480_000, 540_000],
      [{ pod: 'pending' }, 'pending', 420_000, 480_000, 540_000],
    ],
  );
  assert.deepEqual(
    storedAlerts(rule, stored.slice(0, 1), 600_000).map(({ activeAtMs }) => activeAtMs),
    [120_000, 60_000, 420_000],
  );
  const written = stateSamplesOf(rule, new Map(alerts.map((each) => [each.labels.key(), each])), 570_000, 600_000);
  const textOf = ({ labels, timeMs, value }: RuleSample): string => `${labels.toString()} ${timeMs} ${value}`;
  assert.deepEqual(written.map(textOf), samples.map(textOf));
});

test('a fact keeps its name and its text', () => {
  assert.deepEqual(factChange('pushed'), {
    name: 'facts/pushed',
    text: 'true\n',
    isFromFile: false,
    recordedNames: [],
  });
});
