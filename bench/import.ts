// How much CPU time `timbala import` takes for the WAL and for the blocks of a real Prometheus. CPU time depends less
// than the clock on what else the machine does. It is that of the whole command, with its start, without the node.
import { join } from 'node:path';
import { removeDirectory } from '../test/support/processes.ts';
import { PrometheusApi } from '../test/support/prometheus-api.ts';
import { repositoryRoot, startPrometheus, startTimbala } from '../test/support/servers.ts';
import { runCommand } from './command.ts';
import { send } from './load/sender.ts';
import type { Row } from './report.ts';
import { type BenchOptions, loadOf, Measurements, turns, type Version } from './run.ts';

/** An hour of scrapes. A Prometheus has between one and three in its WAL. */
const shape = { seriesCount: 50_000, scrapesCount: 240 };

/** Only this checkout imports the WAL: an older one may not read it. */
export async function benchImport(
  options: BenchOptions,
  binary: string,
  importers: readonly Version[],
): Promise<Row[]> {
  const directory = join(options.workDirectory, 'prometheus');
  const prometheus = await startPrometheus({ binary, directory });
  const { samplesCount } = await send(prometheus.url, loadOf(options, shape).bodies);
  const { data } = await new PrometheusApi(prometheus.url).call<{ name: string }>('admin/tsdb/snapshot', {});
  await prometheus.kill();
  const blocks = join(directory, 'data', 'snapshots', data?.name ?? '');
  // Without these chunks, every sample is read from the records of the WAL.
  removeDirectory(join(directory, 'data', 'chunks_head'));
  const measurements = new Measurements();
  for (const importer of turns('import', options.rounds, importers)) {
    const sources = { blocks, ...(importer.checkout === repositoryRoot && { WAL: join(directory, 'data') }) };
    for (const [name, source] of Object.entries(sources)) {
      const node = await startTimbala({ directory: join(options.workDirectory, 'node') });
      try {
        const { cpuSeconds } = await runCommand(importer.checkout, ['import', source, `--http-addr=${node.url}`]);
        measurements.add(`${name}: samples per CPU-second`, 'M/s', importer.name, samplesCount / cpuSeconds / 1e6);
      } finally {
        await node.kill();
        removeDirectory(join(options.workDirectory, 'node'));
      }
    }
  }
  return measurements.rows();
}
