// The four tiers of tests, each of which has the one before it: `npm test`, `.ci/run` (gate.mjs), `.ci/run full` and `.ci/run all`.
// tiers.test.mjs fails if a test or a test command is in none.
import { globSync } from 'node:fs';
import { root } from './runtime.mjs';

export const testFolders = ['src', 'ui', 'sim', 'test', 'bench', 'demo', 'scripts'];

export const testFilesIn = (folder) => globSync(`${folder}/**/*.test.{ts,mjs}`, { cwd: root });

const isLong = (file) => file.includes('.long.test.');

/** Such a file judges by how long something takes, which a busy machine would decide. */
export const runsAlone = (file) => file.includes('.alone.');

export const quickFiles = () => testFolders.flatMap(testFilesIn).filter((file) => !isLong(file));

export const longFiles = () => testFolders.flatMap(testFilesIn).filter(isLong);

/** Only a test that hangs takes so long, also on a slow machine. */
export const hangMs = 20 * 60_000;

/** These files begin first, so that a run does not end with one of them alone. A run names its slowest files. */
export const slowFiles = [
  'test/e2e/interop.long.test.ts',
  'test/e2e/last-release.long.test.ts',
  'test/e2e/long-labels.long.test.ts',
  'test/tenants/isolation.long.test.ts',
  'test/view/combinations.long.test.ts',
  'test/crash/crash.long.test.ts',
  'test/bucket/faults.long.test.ts',
  'test/watch/dashboard.long.test.ts',
  'test/watch/profiles.long.test.ts',
  'test/life/life.long.test.ts',
  'sim/cluster/cluster.long.test.ts',
  'test/cluster/cluster.long.test.ts',
  'test/cluster/agreement.long.test.ts',
  'test/e2e/import-kills.long.test.ts',
  'test/usage/members.long.test.ts',
];

export const slowestFirst = (files) => [
  ...new Set([...slowFiles.filter((file) => files.includes(file)), ...files.toSorted()]),
];

/** Each command is a script of package.json and its arguments. The commands of a stage run two at a time, and stages one after another. */
export const quickStages = [['test']];

const besideLongTests = ['trial install', 'site'];

export const fullStages = [['test:long', ...besideLongTests]];

/** The long tests of three parts of `.ci/run full`, by their folder in `src/`, `sim/` or `test/`. */
const foldersByPart = {
  storage: ['backup', 'backups', 'bucket', 'crash', 'engine', 'integrity', 'object-store', 'storage', 'wasm'],
  cluster: [
    'cluster',
    'cost',
    'interop',
    'life',
    'node',
    'scheduler',
    'shortcuts',
    'sign-on',
    'tenants',
    'usage',
    'view',
  ],
  prometheus: [
    'day',
    'differential',
    'e2e',
    'forward',
    'history',
    'long-range',
    'operator',
    'otlp',
    'promql',
    'rules',
    'scrape',
  ],
};

/** The fourth part has all other files and commands, so a new one can't be forgotten. */
const lastPart = 'program';

export const partNames = [...Object.keys(foldersByPart), lastPart];

export const partOf = (file) => partNames.find((part) => foldersByPart[part]?.includes(file.split('/')[1])) ?? lastPart;

export function partStages(part) {
  const longTests = `test:long --part=${part}`;
  if (part !== lastPart) return [[longTests]];
  return [...quickStages, [longTests, ...besideLongTests]];
}

export const nightlyStages = (seed) => [
  [
    `trial day long ${seed}`,
    `trial cluster alerts ${seed}`,
    `trial day operator ${seed}`,
    'test:lanes',
    `trial cluster long ${seed}`,
    'trial bucket',
    'trial damage',
    `trial cluster rolling ${seed}`,
    `sim seeds ${seed} 50`,
    `sim calm ${seed} 50`,
    `sim retention ${seed} 50`,
    `trial cluster floor ${seed}`,
    'trial cluster closing',
    `trial life ${seed} 10`,
    `sim rules ${seed} 200`,
    `sim scrape ${seed} 300`,
    `trial cluster growth ${seed}`,
    `trial edit ${seed}`,
    'sim cost 30',
    'trial flood',
    'trial arm',
  ],
  // These trials judge by the clock, and need the machine for themselves.
  [`trial cluster wide ${seed}`],
  [`trial cluster overload ${seed}`],
  [`trial cluster twenty ${seed}`],
  [`trial cluster versions ${seed}`],
  ['trial cluster distance'],
  ['trial flushes'],
  [`trial day ${seed} 10`],
  ['trial day leaks'],
  ['trial scrape'],
  ['trial neighbour'],
  ['trial crowd'],
  ['trial typing'],
  ['trial queries helpers'],
  ['trial queries large'],
  ['trial capacity window --scale=0.1'],
  ['trial capacity restart --scale=0.1'],
];
