import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { present } from '../src/base/index.ts';
import { filledTable, tablesOf } from './figures-page.ts';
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

test('a table gets the figures of its own command, and keeps none of an earlier run', () => {
  assert.deepEqual([table.section, ...table.words], ['Writes', 'ingest', '--scenario=second load']);
  const text = filledTable(table, printed('I1 median'), '0.2.0');
  assert.match(text, /load'` \(0\.2\.0, on 2 × New\)\n/);
  assert.equal(text.split('\n').at(-1), '| a write <!-- I1 median --> | 2.00 ms | 0.250 × | – |');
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
