// What `timbala compare --prometheus` costs against a real Prometheus with the same blocks, and how that grows with series and days.
// The import before it is measured once, to show the same growth.
import { join } from 'node:path';
import { dayMs, mib, minuteMs, present, timeText } from '../src/base/index.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { repositoryRoot, startPrometheus, startTimbala } from '../test/support/servers.ts';
import { runCommand } from './command.ts';
import { writeBlocks } from './load/blocks.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled } from './run.ts';

const scenarios = [
  { name: 'one day', targetsCount: 7, daysCount: 1 },
  { name: 'ten times the series', targetsCount: 70, daysCount: 1 },
  { name: 'ten times the days', targetsCount: 7, daysCount: 10 },
];
const startMs = (Math.floor(Date.now() / dayMs) - 20) * dayMs;

/** `prometheus`: the path of the program. */
export async function benchProof(options: BenchOptions, prometheus: string | undefined, names: RegExp): Promise<Row[]> {
  const measurements = new Measurements();
  for (const { name, targetsCount, daysCount } of scenarios.filter((each) => names.test(each.name))) {
    progress(`${name}: writing and importing blocks`);
    const directory = join(options.workDirectory, 'proof');
    const blocks = join(directory, 'prometheus', 'data');
    const load = { seed: options.seed, startMs, intervalMs: minuteMs, blockMs: dayMs, blocksCount: daysCount };
    writeBlocks(blocks, { ...load, targetsCount: scaled(targetsCount, options.scale) });
    const node = await startTimbala({ directory: join(directory, 'timbala') });
    const server = await startPrometheus({
      binary: present(prometheus, 'a Prometheus on the PATH'),
      directory: join(directory, 'prometheus'),
      // Prometheus's compactions would count as work for the proof.
      extraArguments: ['--storage.tsdb.max-block-duration=2h'],
    });
    const add = (what: string, unit: string, value: number) =>
      measurements.add(`I5 ${name}: ${what}`, unit, 'timbala', value);
    try {
      const startSeconds = node.cpuSeconds();
      const importer = await runCommand(repositoryRoot, ['import', blocks, `--http-addr=${node.url}`]);
      await node.quiet(minuteMs);
      add('CPU time of the import', 's', importer.cpuSeconds + node.cpuSeconds() - startSeconds);
      add('memory of the import', 'MiB', importer.peakBytes / mib);
      const range = [`--start=${timeText(startMs)}`, `--end=${startMs + daysCount * dayMs - 1}`];
      for (let round = 0; round < options.rounds; round++) {
        const nodeBefore = node.cpuSeconds();
        const serverBefore = server.cpuSeconds();
        const command = await runCommand(repositoryRoot, ['compare', `--prometheus=${server.url}`, node.url, ...range]);
        add('CPU time of the command and the node', 's', command.cpuSeconds + node.cpuSeconds() - nodeBefore);
        add('CPU time of Prometheus', 's', server.cpuSeconds() - serverBefore);
        add('memory of the command', 'MiB', command.peakBytes / mib);
      }
    } finally {
      await Promise.all([node.kill(), server.kill()]);
      removeDirectory(directory);
    }
  }
  return measurements.rows();
}
