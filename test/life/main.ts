// Lives of an operator (README.md). The exit status is 1 if one breaks a promise.
//   npm run trial -- life SEED COUNT          these lives, on all processors; each that fails is shortened
//   npm run trial -- life SEED COUNT --whole  the same, without shortening
//   npm run trial -- life SEED COUNT --plant=NAME  the same, with a bug of planted.ts
//   npm run trial -- life SEED --show         one life, with the logs of its nodes and the output of its commands
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { planOf, play, report, shorten } from './run.ts';

interface Task {
  readonly seeds: readonly number[];
  readonly isWhole: boolean;
  readonly plant: string;
}

/** A thread ends after so many lives, which frees the memories of its kernels. */
const seedsPerThread = 15;

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** The reports of the lives that fail. */
async function playAll({ seeds, isWhole, plant }: Task, show?: (line: string) => void): Promise<string[]> {
  const reports = [];
  for (const seed of seeds) {
    const plan = { ...planOf(seed), planted: plant };
    const played = await play(plan, show);
    if (played.violation) reports.push(report(plan, isWhole ? played : await shorten(plan, played)));
  }
  return reports;
}

async function main(): Promise<void> {
  const flag = { type: 'boolean', default: false } as const;
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: { whole: flag, show: flag, plant: { type: 'string', default: '' } },
  });
  const [first = 1, count = 1] = positionals.map(Number);
  if (![first, count].every((number) => Number.isSafeInteger(number) && number > 0))
    throw new Error('usage: npm run trial -- life SEED [COUNT] [--whole] [--show] [--plant=NAME]');
  const { plant } = values;
  const left = Array.from({ length: count }, (_, index) => first + index);
  let doneCount = 0;
  let failedCount = 0;
  const work = async (): Promise<void> => {
    while (left.length > 0) {
      const task = { seeds: left.splice(0, seedsPerThread), isWhole: values.whole || values.show, plant };
      const [reports] = values.show
        ? [await playAll(task, print)]
        : ((await once(new Worker(new URL(import.meta.url), { workerData: task }), 'message')) as [string[]]);
      for (const text of reports) print(text);
      doneCount += task.seeds.length;
      failedCount += reports.length;
      if (doneCount < count) print(`${doneCount} of ${count} lives`);
    }
  };
  await Promise.all(Array.from({ length: values.show ? 1 : availableParallelism() }, work));
  const clustersCount = Math.floor((count + (first % 2)) / 2);
  print(`${count} lives from seed ${first}, ${clustersCount} of them with three to five nodes: ${failedCount} failed`);
  process.exitCode = Number(failedCount > 0);
}

if (isMainThread) await main();
else parentPort?.postMessage(await playAll(workerData as Task));
