// F4: the CPU time in which a node checks a part with rollups. The versions check the same part in this thread, in turns.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { secondMs } from '../src/base/index.ts';
import type * as Platform from '../src/node/index.ts';
import type * as Parts from '../src/storage/part/index.ts';
import type * as Kernels from '../src/wasm/index.ts';
import { historyPaths, writeHistory } from '../test/support/written-history.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, rotated, type Version } from './run.ts';

/** By the interval in seconds. Both parts have 18 million samples. */
const seriesCounts = { 15: 100, 60: 400 };
const turnsCount = 7;

export async function benchPartCheck({ workDirectory }: BenchOptions, versions: readonly Version[]): Promise<Row[]> {
  const measurements = new Measurements();
  const checkers = await Promise.all(versions.map(async (each) => ({ ...each, nsOf: await checkerOf(each) })));
  for (const [seconds, seriesCount] of Object.entries(seriesCounts)) {
    progress(`fill: the check of a part at ${seconds} s`);
    const directory = join(workDirectory, `part-at-${seconds}`);
    const shape = { windowsCount: 1, seriesCount, intervalMs: Number(seconds) * secondMs };
    const [path = ''] = historyPaths(shape);
    writeHistory(directory, shape);
    // The first check compiles the code.
    for (const { nsOf } of checkers) nsOf(directory, path);
    for (let turn = 0; turn < turnsCount; turn++) {
      for (const { name, nsOf } of rotated(checkers, turn))
        measurements.add(`F4 check of a part at ${seconds} s`, 'ns/sample', name, nsOf(directory, path));
    }
  }
  return measurements.rows();
}

/** The result checks a part with the code of a version, and returns the CPU time for a sample in ns. */
async function checkerOf({ checkout }: Version): Promise<(directory: string, path: string) => number> {
  const load = (module: string): Promise<unknown> => import(join(checkout, 'src', module, 'index.ts'));
  const { openPart, PartCaches } = (await load('storage/part')) as typeof Parts;
  const { NodeDisk } = (await load('node')) as typeof Platform;
  const { PagesKernel } = (await load('wasm')) as typeof Kernels;
  const kernel = new PagesKernel(new WebAssembly.Module(readFileSync(join(checkout, 'build/kernels/pages.wasm'))));
  return (directory, path) => {
    using part = openPart(new NodeDisk(directory), path, kernel, new PartCaches());
    const before = process.threadCpuUsage();
    const { derived } = part.verify();
    const { user, system } = process.threadCpuUsage(before);
    if (derived || !part.hasRollups) throw new Error(derived?.reason ?? 'the part has no rollups');
    return (1000 * (user + system)) / part.meta.samplesCount;
  };
}
