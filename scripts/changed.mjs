// Chooses the test files that a change can reach, for `npm test -- --changed`. It follows imports, and knows what tests read in other ways.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './runtime.mjs';
import { importsOf } from './tidy.mjs';

const neededByAll = /^(?:kernels|scripts)\/(?!.*\.test\.)|(?:^|\/)package(?:-lock)?\.json$/;

/** A file whose text has the first pattern depends on the paths that match the second. */
const otherReads = [
  [/timbala\.mjs|cli\/main\.ts/, /^(?:src|ui)\/(?!.*\.test\.)/],
  [/\bdocs\b['/]|README|CHANGELOG/, /\.md$/],
  [/\bdeploy\b['/]/, /^deploy\//],
  [/golden|import\.meta\.dirname/, /^test\/(?:golden|fixtures)\/.*(?<!\.ts|\.md)$/],
];

/** The gate leaves these long tests out, but nothing else tries a documented command or most pages. Each is for the paths that match. */
const onlyTests = [
  [/^test\/commands\.long\./, /\.md$/],
  [/^test\/interface\//, /^ui\/(?!.*\.test\.)/],
];

export const furtherTests = (changed, longTests) =>
  longTests.filter((file) =>
    onlyTests.some(([test, paths]) => test.test(file) && changed.some((path) => paths.test(path))),
  );

const git = (...words) => execFileSync('git', words, { cwd: root, encoding: 'utf8' }).split('\n').filter(Boolean);

/** Those that differ from where this branch has left main, also if they are new or not committed. */
export const changedFiles = () => [
  ...git('diff', '--name-only', '--no-renames', '--merge-base', 'main'),
  ...git('ls-files', '--others', '--exclude-standard'),
];

export function testsReaching(changed, tests) {
  if (changed.some((path) => neededByAll.test(path))) return tests;
  const signs = otherReads.flatMap(([sign, paths]) => (changed.some((path) => paths.test(path)) ? sign : []));
  const reached = new Set(changed);
  const importers = new Map();
  const files = new Set(tests);
  for (const file of files) {
    if (!existsSync(join(root, file))) continue;
    // The product's comments and messages name pages of the manual, but it reads none.
    const isProduct = /^(?:src|ui)\/(?!.*\.test\.)/.test(file);
    const code = isProduct ? '' : readFileSync(join(root, file), 'utf8').replaceAll(/^\s*(?:\/\/|\/?\*).*/gm, '');
    if (signs.some((sign) => sign.test(code))) reached.add(file);
    for (const imported of importsOf(file)) {
      files.add(imported);
      importers.getOrInsert(imported, []).push(file);
    }
  }
  for (const file of reached) for (const importer of importers.get(file) ?? []) reached.add(importer);
  return tests.filter((file) => reached.has(file));
}
