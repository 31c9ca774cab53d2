// `npm run figures`: measures sections of docs/benchmarks.md again, and writes each table at once, and that of README.md.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { repositoryRoot } from '../test/support/servers.ts';
import { filledReadme, filledTable, tablesOf } from './figures-page.ts';
import { progress } from './report.ts';

const pagePath = join(repositoryRoot, 'docs', 'benchmarks.md');
const readmePath = join(repositoryRoot, 'README.md');
const read = (path: string): string => readFileSync(path, 'utf8');
const { version } = JSON.parse(read(join(repositoryRoot, 'package.json'))) as { version: string };

const { values: flags, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: { from: { type: 'string' }, help: { type: 'boolean' } },
});
const tables = tablesOf(read(pagePath));
const sections = new Set(['all', ...tables.map(({ section }) => section)]);
if (wanted.length === 0 || wanted.some((name) => !sections.has(name))) {
  console.error(`usage: npm run figures -- SECTION… [options]
  --from=FILE  what the section's benchmark has printed; it is then not run
sections: ${[...sections].map((name) => `'${name}'`).join(', ')}`);
  process.exit(flags.help ? 0 : 2);
}

const measure = (words: readonly string[]): string =>
  execFileSync(
    process.execPath,
    [join(repositoryRoot, 'scripts', 'run.mjs'), join(import.meta.dirname, 'main.ts'), ...words],
    {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );

for (const table of tables.filter(({ section }) => wanted.includes('all') || wanted.includes(section))) {
  const printed = flags.from ? read(flags.from) : measure(table.words);
  if (!flags.from) console.log(printed);
  writeFileSync(
    pagePath,
    read(pagePath).replace(table.text, () => filledTable(table, printed, version)),
  );
  writeFileSync(readmePath, filledReadme(read(readmePath), read(pagePath)));
  progress(`${table.section}: written; check the text around its table, and around that of README.md`);
}
