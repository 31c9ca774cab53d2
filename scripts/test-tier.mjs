// `npm run test:ci`: what `.ci/run` runs after `npm test`. `npm run test:all`: all three tiers, with a fresh seed unless TIMBALA_TEST_SEED
// gives one.
import { randomInt } from 'node:crypto';
import { root } from './runtime.mjs';
import { runStages } from './stages.mjs';
import { ciStages, nightlyStages, quickStages } from './tiers.mjs';

const isAll = process.argv[2] === 'all';
const seed = process.env.TIMBALA_TEST_SEED ?? (isAll ? randomInt(2, 1_000_000) : 1);
if (isAll) process.env.TIMBALA_TEST_ALL = '1';
const stages = isAll ? [...quickStages, ...ciStages, ...nightlyStages(seed)] : ciStages;
console.log(`${stages.flat().length} commands, with TIMBALA_TEST_SEED=${seed}`);
process.exitCode = (await runStages(stages, { folder: root, seed, print: console.log })) ? 0 : 1;
