// Whether the cost of a request grows in proportion to its size: the CPU time of a node for each input of the table of limits, at a usual
// size and at ten times that. It also shows how long the main thread leaves a health check waiting.
import { setTimeout as sleep } from 'node:timers/promises';
import { type LargeInput, largeInputs, sendInput, storePods } from '../test/fixtures/large-inputs.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../test/support/processes.ts';
import { startTimbala } from '../test/support/servers.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { figure, machine, markdownTable, median, progress } from './report.ts';

const ratioMax = 15;

async function measure(
  node: ServerProcess,
  input: LargeInput,
  size: number,
): Promise<{ cpuMs: number; waitMs: number }> {
  const request = input.request(size);
  const meter = cpuMeter(node.pid);
  const answer = sendInput(node.url, request);
  let waitMs = 0;
  while (!(await Promise.race([answer, sleep(50)]))) {
    const askedMs = performance.now();
    await (await fetch(`${node.url}/-/healthy`)).text();
    waitMs = Math.max(waitMs, performance.now() - askedMs);
  }
  const { isOk, text } = await answer;
  if (!isOk) throw new Error(`${size} ${input.name}: ${text}`);
  return { cpuMs: meter(), waitMs };
}

/** Each input gets a node of its own, because deletes and limits stay. Returns the median CPU times, and the longest wait. */
async function costsOf(
  input: LargeInput,
  rounds: number,
): Promise<[usualMs: number, tenfoldMs: number, waitMs: number]> {
  const directory = temporaryDirectory('bench');
  const node = await startTimbala({ directory, extraArguments: ['--memory=1GiB', '--processors=2'] });
  try {
    await storePods(node.url);
    await measure(node, input, input.usual);
    const usual: number[] = [];
    const tenfold: number[] = [];
    const waits: number[] = [];
    for (const [times, size] of [
      [usual, input.usual],
      [tenfold, 10 * input.usual],
    ] as const) {
      for (let round = 0; round < rounds; round++) {
        const { cpuMs, waitMs } = await measure(node, input, size);
        times.push(cpuMs);
        waits.push(waitMs);
        if (input.name.endsWith('delete'))
          await sendInput(node.url, ['admin/tsdb/clean_tombstones', { method: 'POST' }]);
      }
    }
    return [median(usual), median(tenfold), Math.max(...waits)];
  } finally {
    await node.kill();
    removeDirectory(directory);
  }
}

/** Prints a table. Returns false if ten times an input takes more than 15 times the CPU time. */
export async function benchInputs(rounds: number, scenario: RegExp): Promise<boolean> {
  const lines: string[][] = [];
  let isProportional = true;
  for (const input of largeInputs.filter(({ name }) => scenario.test(name))) {
    progress(input.name);
    const [usualMs, tenfoldMs, waitMs] = await costsOf(input, rounds);
    isProportional &&= tenfoldMs <= ratioMax * usualMs;
    lines.push([input.name, ...[input.usual, usualMs, tenfoldMs, tenfoldMs / usualMs, waitMs].map(figure)]);
  }
  const header = ['input', 'usual size', 'CPU ms', 'CPU ms for ten times that', 'ratio', 'longest health check, ms'];
  console.log(`\ninputs; ${machine()}\n\n${markdownTable(header, lines)}\n`);
  console.log(`${isProportional ? 'No' : 'A'} ratio is above ${ratioMax}.`);
  return isProportional;
}
