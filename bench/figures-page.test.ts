import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { present } from '../src/base/index.ts';
import { filledReadme, filledTable, tablesOf } from './figures-page.ts';
import { ratioTable } from './report.ts';

const page = `## Writes

\`npm run bench -- ingest --scenario='second load'\` (0.1.0, on 1 × Old)

| | Timbala | ÷ Prometheus |
|---|---|---|
| a write <!-- I1 median --> | 9 ms | 9 × |

Text.`;
const table = present(tablesOf(page)[0], 'a table');

function printed(what: string): string {
  const figures = new Map(Object.entries({ timbala: 2, prometheus: 8 }));
  return `ingest, scale 1, seed 1; 2 × New(R), 8 GiB\n\n${ratioTable([...figures.keys()], [{ what, unit: 'ms', figures }])}`;
}

test('a table gets the figures of its own command', () => {
  assert.deepEqual([table.section, ...table.words], ['Writes', 'ingest', '--scenario=second load']);
  const text = filledTable(table, printed('I1 median'), '0.2.0');
  assert.match(text, /load'` \(0\.2\.0, on 2 × New\)\n/);
  assert.equal(text.split('\n').at(-1), '| a write <!-- I1 median --> | 2.00 ms | 0.250 × |');
  assert.equal(tablesOf(text)[0]?.text, text);
});

test('a row or a peer that was not measured is an error', () => {
  const withThanos = { ...table, text: table.text.replace('Prometheus', 'Thanos') };
  assert.throws(() => filledTable(withThanos, printed('I1 median'), '0.2.0'), /no column "timbala \/ thanos"/);
  assert.throws(() => filledTable(table, printed('I1 mean'), '0.2.0'), /Writes: .* nothing for "a write/);
});

test('each row of docs/benchmarks.md can be written', () => {
  const text = readFileSync(new URL('../docs/benchmarks.md', import.meta.url), 'utf8');
  const named = tablesOf(text).flatMap((each) => each.text.match(/^\|.* --> \|.*/gm) ?? []);
  assert.deepEqual(named, text.match(/^\| [^|\s-].*/gm));
});

test('a row of the README gets one cost for each peer, also from a rate', () => {
  const figures = `${filledTable(table, printed('I1 median'), '0.10.0')}\n| a rate <!-- I1 samples per CPU-second --> | 1 M/s | 50.0 × |`;
  const write = '| a write <!-- I1 median --> |';
  const rate = '| ingest <!-- I1 samples per CPU-second --> |';
  const readme = `| | ÷ Prometheus | ÷ Mimir |\n${write} | |\n${rate} | |`;
  assert.deepEqual(filledReadme(readme, figures).split('\n').slice(1), [`${write} 0.25 | – |`, `${rate} 0.02 | – |`]);
  assert.throws(() => filledReadme(readme.replace('I1', 'I2'), figures), /has no measurement "I2 median"/);
});

test('each figure of the README is one of docs/benchmarks.md', () => {
  const [readme = '', figures = ''] = ['README.md', 'docs/benchmarks.md'].map((file) =>
    readFileSync(new URL(`../${file}`, import.meta.url), 'utf8'),
  );
  assert.equal(readme, filledReadme(readme, figures));
  const rows = readme.match(/^\|.*\| [\d.]+ \|.*/gm) ?? [];
  assert.ok(
    rows.length > 0 && rows.length <= 7 && rows.every((row) => row.includes('<!--')),
    'the table is short, and each row names its measurement',
  );
});
