// The three tiers of tests, each of which has the one before it: `npm test`, `.ci/run` and `npm run test:all`. tiers.test.mjs fails if a
// test or a test command is in none.
import { globSync } from 'node:fs';
import { root } from './runtime.mjs';

export const testFolders = ['src', 'ui', 'sim', 'test', 'bench', 'demo', 'scripts'];

export const testFilesIn = (folder) => globSync(`${folder}/**/*.test.{ts,mjs}`, { cwd: root });

/** Such a file is left to `npm run test:long`. */
export const isLong = (file) => file.includes('.long.test.');

/** Only a test that hangs takes so long, also on a slow machine. */
export const hangMs = 20 * 60_000;

/** These begin first, so that a run does not end with one of them alone. A run names its slowest files. */
export const slowFiles = [
  'test/crash/crash.long.test.ts',
  'test/bucket/faults.long.test.ts',
  'test/watch/dashboard.long.test.ts',
  'test/watch/profiles.long.test.ts',
  'test/life/life.long.test.ts',
  'sim/cluster/cluster.long.test.ts',
  'test/cluster/cluster.long.test.ts',
];

export const slowestFirst = (files) => [
  ...new Set([...slowFiles.filter((file) => files.includes(file)), ...files.toSorted()]),
];

/** Each command is a script of package.json and its arguments. The commands of a stage run two at a time, and stages one after another. */
export const quickStages = [['test']];

export const ciStages = [['earlier-releases'], ['test:long', 'trial install', 'site']];

export const nightlyStages = (seed) => [
  [
    `trial day long ${seed}`,
    `trial cluster alerts ${seed}`,
    `trial day ${seed} 10`,
    'trial day leaks',
    `trial day operator ${seed}`,
    'test:lanes',
    `trial cluster long ${seed}`,
    'trial bucket',
    'trial damage',
    `trial cluster rolling ${seed}`,
    `sim seeds ${seed} 50`,
    `trial cluster versions ${seed}`,
    `sim retention ${seed} 50`,
    `trial cluster earlier-version ${seed}`,
    `trial life ${seed} 10`,
    `trial cluster oldest-version ${seed}`,
    `sim rules ${seed} 200`,
    `sim scrape ${seed} 300`,
    `trial cluster growth ${seed}`,
    `trial edit ${seed}`,
    'trial flood',
  ],
  // These judge by the clock, and need the machine for themselves.
  ['trial scrape'],
  ['trial neighbour'],
  ['trial crowd'],
  ['trial typing'],
];
