// `npm run trial -- edit SEED`: 200 random edits of rule files, on a real node and a real Prometheus 3 (comparison.ts). It takes about
// three minutes. The exit status is 1 if they differ.
import { compareEdits } from './comparison.ts';

const print = (line: string): void => void process.stdout.write(`${line}\n`);

const seed = Number(process.argv[2] ?? 1);
if (!Number.isSafeInteger(seed)) throw new Error('usage: npm run trial -- edit [SEED]');
const plan = { seed, teamsCount: 50, roundsCount: 5, shortSeconds: 2 };
const { differences, counts, courses } = await compareEdits(plan, (outcome) =>
  print(
    `${outcome.counts.values().reduce((sum, count) => sum + count)} changes, ${outcome.differences.length} differences`,
  ),
);
for (const line of differences) print(line);
print([...counts].map(([what, count]) => `${what}: ${count}`).join('; '));
print(
  `${courses.agreed} series and alerts changed alike, and only Prometheus interrupted ${courses.interrupted} at a move`,
);
print(`seed ${seed}: ${differences.length} differences`);
process.exitCode = Number(differences.length > 0);
