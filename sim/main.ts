// Simulated clusters from the command line:
//   npm run sim -- SEED [SECONDS]     one seed, the same every time
//   npm run sim -- seeds FIRST COUNT  many seeds: what was checked, and each violated promise
//   npm run sim -- calm FIRST COUNT  the same with calm stretches between the faults, in which large reads ask one owner
//   npm run sim -- retention FIRST COUNT  the same, while retention by selector changes
//   npm run sim -- bucket FIRST COUNT  the same, while wiped nodes take over their objects in a bucket
//   npm run sim -- mutants [WORDS]    planted bugs, or those with these words in their names, and what shows each of them
//   npm run sim -- cost [SIZE…] [WORD]  what writes, reads and faults cost, by the number of members; only scenarios with this word
//   npm run sim -- rules FIRST COUNT  rules under faults, and changes of their documents
//   npm run sim -- scrape FIRST COUNT  members that share targets, under faults
//   npm run sim -- membership [SIZE…] gossip: how fast a death is found, and what it costs, by the size of the cluster
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { changedUnderFaults } from './cluster/document-cases.ts';
import { mutants } from './cluster/mutants.ts';
import { addUp, catchMutant, runScenario, type Totals } from './cluster/run.ts';
import type { ScenarioOptions } from './cluster/scenario.ts';
import { judgeCosts } from './cost/report.ts';
import { printMeasurements } from './membership.ts';
import { catchRuleMutant, ruleMutants } from './rules/mutants.ts';
import { runRuleScenario } from './rules/scenario.ts';
import { catchScrapeMutant, scrapeMutants } from './scrape/mutants.ts';
import { runScrapeScenario } from './scrape/scenario.ts';

const print = (line: string): boolean => process.stdout.write(`${line}\n`);

/** Seeds between two lines of progress. If a long run is interrupted, its output shows what was checked. */
const chunkSeeds = 50;

interface Chunk {
  readonly totals: Totals;
  readonly violatedCount: number;
  readonly lines: readonly string[];
}

async function runChunk(first: number, count: number, options: ScenarioOptions): Promise<Chunk> {
  const totals: Totals = {};
  const lines: string[] = [];
  let violatedCount = 0;
  for (let seed = first; seed < first + count; seed++) {
    const outcome = await runScenario(seed, options);
    addUp(totals, outcome);
    if (outcome.violations.length === 0) continue;
    violatedCount++;
    for (const { promise, atMs, what } of outcome.violations.slice(0, 3)) {
      lines.push(`seed ${seed}: ${promise} at ${Math.round(atMs)} ms: ${what}`);
    }
  }
  return { totals, violatedCount, lines };
}

/** Runs the chunks on all processors. */
async function runSeeds(first: number, count: number, options: ScenarioOptions = {}): Promise<boolean> {
  const totals: Totals = {};
  let violatedCount = 0;
  let doneCount = 0;
  const starts = Array.from(
    { length: Math.ceil(count / chunkSeeds) },
    (_, chunk) => first + chunk * chunkSeeds,
  ).reverse();
  const work = async (): Promise<void> => {
    // A thread keeps its compiled code from chunk to chunk, and nearly all that a seed allocates dies young.
    await using worker = new Worker(new URL(import.meta.url), { resourceLimits: { maxYoungGenerationSizeMb: 192 } });
    for (let start = starts.pop(); start !== undefined; start = starts.pop()) {
      const size = Math.min(chunkSeeds, first + count - start);
      worker.postMessage([start, size, options]);
      const [chunk] = (await once(worker, 'message')) as [Chunk];
      for (const line of chunk.lines) print(line);
      for (const [name, total] of Object.entries(chunk.totals)) totals[name] = (totals[name] ?? 0) + total;
      violatedCount += chunk.violatedCount;
      doneCount += size;
      print(`${doneCount} of ${count} seeds, ${violatedCount} with a violated promise`);
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  for (const [name, total] of Object.entries(totals)) print(`${name.padEnd(16)} ${total}`);
  return violatedCount === 0;
}

async function runMutants(words: string): Promise<boolean> {
  let isEachCaught = true;
  const searches = [
    ...Object.entries(mutants).map(([name, mutant]) => ({ name, search: () => catchMutant(mutant, 80) })),
    ...Object.entries(ruleMutants).map(([name, mutant]) => ({ name, search: () => catchRuleMutant(mutant, 200) })),
    ...Object.entries(scrapeMutants).map(([name, mutant]) => ({ name, search: () => catchScrapeMutant(mutant, 200) })),
  ];
  for (const { name, search } of searches) {
    if (!name.includes(words)) continue;
    const caught = await search();
    isEachCaught &&= caught !== undefined;
    print(`${name.padEnd(46)} ${caught ?? 'NOT CAUGHT'}`);
  }
  return isEachCaught;
}

interface Verdict {
  readonly violations: readonly string[];
  readonly counts: Readonly<Totals>;
}

async function runRules(seed: number): Promise<Verdict> {
  const { violations, counts } = await runRuleScenario(seed);
  // These run whole cluster nodes, and take much longer.
  const ofDocuments = seed % 10 === 0 ? await changedUnderFaults(seed) : [];
  return { violations: [...violations, ...ofDocuments.map(({ what }) => what)], counts };
}

async function runEach(run: (seed: number) => Promise<Verdict>, first = 1, count = 100): Promise<boolean> {
  const totals: Totals = {};
  let violatedCount = 0;
  for (let seed = first; seed < first + count; seed++) {
    const { violations: all, counts } = await run(seed);
    for (const [name, each] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + each;
    for (const what of all.slice(0, 2)) print(`seed ${seed}: ${what}`);
    violatedCount += Number(all.length > 0);
  }
  print(`${count} seeds, ${violatedCount} with a violated promise`);
  for (const [name, total] of Object.entries(totals)) print(`${name.padEnd(16)} ${total}`);
  return violatedCount === 0;
}

async function main([what = 'seeds', ...rest]: readonly string[]): Promise<boolean> {
  const numbers = rest.map(Number);
  if (what === 'mutants') return runMutants(rest.join(' '));
  if (what === 'membership') {
    await printMeasurements(numbers);
    return true;
  }
  if (what === 'cost') {
    const word = rest.find((each) => Number.isNaN(Number(each)));
    return judgeCosts(numbers.filter(Number.isFinite), word ?? '', print);
  }
  if (what === 'rules') return runEach(runRules, ...numbers);
  if (what === 'scrape') return runEach(runScrapeScenario, ...numbers);
  if (what === 'seeds') return runSeeds(numbers[0] ?? 1, numbers[1] ?? 100);
  if (what === 'calm') return runSeeds(numbers[0] ?? 1, numbers[1] ?? 100, { hasCalmStretches: true });
  if (what === 'retention')
    return runSeeds(numbers[0] ?? 1, numbers[1] ?? 100, { changesEntries: true, durationMs: 20_000 });
  if (what === 'bucket')
    return runSeeds(numbers[0] ?? 1, numbers[1] ?? 100, { plant: { hasBucket: true }, durationMs: 12_000 });
  // run.ts turns stack traces off, but a single seed is run to find a bug.
  Error.stackTraceLimit = 10;
  const outcome = await runScenario(Number(what), { durationMs: (numbers[0] ?? 40) * 1000 });
  print(JSON.stringify(outcome, undefined, 2));
  return outcome.violations.length === 0;
}

if (isMainThread) process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
else
  parentPort?.on('message', async (chunk: Parameters<typeof runChunk>) =>
    parentPort?.postMessage(await runChunk(...chunk)),
  );
