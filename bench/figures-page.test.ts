import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { present } from '../src/base/index.ts';
import { filledReadme, filledTable, tablesOf } from './figures-page.ts';
import { ratioTable } from './report.ts';

const page = `## Writes

\`npm run bench -- ingest --scenario='second load'\` (0.1.0, on 1 × Old)

| | Timbala | ÷ Prometheus | ÷ Thanos |
|---|---|---|---|
| a write <!-- I1 median --> | 9 ms | 9 × | 9 × |

Text.`;
const table = present(tablesOf(page)[0], 'a table');

function printed(what: string): string {
  const figures = new Map(Object.entries({ timbala: 2, prometheus: 8 }));
  return `ingest, scale 1, seed 1; 2 × New(R), 8 GiB\n\n${ratioTable([...figures.keys()], [{ what, unit: 'ms', figures }])}`;
}

test('a table gets the figures of its own command, and marks those of an absent peer with their version', () => {
  assert.deepEqual([table.section, ...table.words], ['Writes', 'ingest', '--scenario=second load']);
  const text = filledTable(table, printed('I1 median'), '0.2.0');
  assert.match(text, /load'` \(0\.2\.0, on 2 × New\)\n/);
  assert.equal(text.split('\n').at(-1), '| a write <!-- I1 median --> | 2.00 ms | 0.250 × | 9 × (0.1.0) |');
  assert.match(
    filledTable(present(tablesOf(`# W\n${text}`)[0], 'a table'), printed('I1 median'), '0.3.0'),
    /9 × \(0\.1\.0\) \|$/,
  );
  assert.equal(tablesOf(text)[0]?.text, text);
});

test('a row that was not measured is an error', () => {
  assert.throws(() => filledTable(table, printed('I1 mean'), '0.2.0'), /Writes: .* nothing for "a write/);
});

test('each row of docs/benchmarks.md can be written', () => {
  const text = readFileSync(new URL('../docs/benchmarks.md', import.meta.url), 'utf8');
  const named = tablesOf(text).flatMap((each) => each.text.match(/^\|.* --> \|.*/gm) ?? []);
  assert.deepEqual(named, text.match(/^\| [^|\s-].*/gm));
});

test('a row of the README gets its typical figure, and the worst of its kind, whose load it must name', () => {
  const figures = [
    filledTable(table, printed('I1 median'), '0.10.0'),
    '| a loss <!-- I1 p99 --> | 1 ms | 12.4 × | – |',
    '| a rate <!-- I1 samples per CPU-second --> | 1 M/s | 50.0 × | – |',
  ].join('\n');
  const row = '| writes <!-- ^I1 --> | most <!-- median --> | few <!-- p99 --> |';
  const readme = `| | typical load | worst load | ÷ Prometheus | ÷ Thanos | ÷ Mimir |\n${row} | | |`;
  assert.equal(filledReadme(readme, figures).split('\n')[1], `${row} **0.25** / 12 | **9.0** (0.1.0) | – |`);
  assert.throws(() => filledReadme(readme.replace('I1', 'I2'), figures), /no measurement matches "writes/);
  assert.throws(() => filledReadme(readme, figures.replace('50.0', '0.05')), /is now "I1 samples per CPU-second"/);
});

test('each figure of the README is one of docs/benchmarks.md', () => {
  const [readme = '', figures = ''] = ['README.md', 'docs/benchmarks.md'].map((file) =>
    readFileSync(new URL(`../${file}`, import.meta.url), 'utf8'),
  );
  assert.equal(readme, filledReadme(readme, figures));
  const rows = readme.match(/^\|.*\*\*\d.*/gm) ?? [];
  assert.ok(rows.length > 0 && rows.every((row) => row.includes('<!--')), 'each row names its measurements');
});
