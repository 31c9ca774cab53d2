// `npm run test:ci`: what `.ci/run full` runs after `npm test`. `npm run test:ci -- PART`: one part of `.ci/run full`.
// `npm run test:all`: all tiers, with a fresh seed unless TIMBALA_TEST_SEED gives one.
import { randomInt } from 'node:crypto';
import { root } from './runtime.mjs';
import { runStages } from './stages.mjs';
import { fullStages, nightlyStages, partNames, partStages, quickStages } from './tiers.mjs';

const [tier, part] = process.argv.slice(2);
if (part !== undefined && !partNames.includes(part)) {
  console.error(`There is no part "${part}". The parts are: ${partNames.join(', ')}`);
  process.exit(2);
}
const isAll = tier === 'all';
const seed = process.env.TIMBALA_TEST_SEED ?? (isAll ? randomInt(2, 1_000_000) : 1);
if (isAll) process.env.TIMBALA_TEST_ALL = '1';

function chooseStages() {
  if (isAll) return [...quickStages, ...fullStages, ...nightlyStages(seed)];
  return part === undefined ? fullStages : partStages(part);
}

const stages = chooseStages();
console.log(`${stages.flat().length} commands, with TIMBALA_TEST_SEED=${seed}`);
process.exitCode = (await runStages(stages, { folder: root, seed, print: console.log })) ? 0 : 1;
