// The three tiers of tests, each of which has the one before it: `npm test`, `.ci/run` and `npm run test:all`. tiers.test.mjs fails if a
// test or a test command is in none.
import { globSync } from 'node:fs';
import { root } from './runtime.mjs';

export const testFolders = ['src', 'ui', 'sim', 'test', 'bench', 'demo', 'scripts'];

export const testFilesIn = (folder) => globSync(`${folder}/**/*.test.{ts,mjs}`, { cwd: root });

/** Such a file is left to `npm run test:long`. */
export const isLong = (file) => file.includes('.long.test.');

/** Each command is a script of package.json and its arguments. The commands of a stage run two at a time, and stages one after another. */
export const quickStages = [['test']];

export const ciStages = [['test:long', 'install-test', 'site']];

export const nightlyStages = (seed) => [
  [
    `cluster-test alerts ${seed}`,
    'test:lanes',
    `cluster-test long ${seed}`,
    'bucket-test',
    'damage',
    `cluster-test rolling ${seed}`,
    `sim seeds ${seed} 50`,
    `cluster-test versions ${seed}`,
    `sim retention ${seed} 50`,
    `cluster-test earlier-version ${seed}`,
    `life ${seed} 10`,
    `cluster-test oldest-version ${seed}`,
    `sim rules ${seed} 200`,
    `sim scrape ${seed} 300`,
    `cluster-test growth ${seed}`,
    `edit-test ${seed}`,
    'flood-test',
  ],
  // These judge by the clock, and need the machine for themselves.
  ['scrape-test'],
  ['neighbour-test'],
  ['crowd-test'],
  ['typing-test'],
];
