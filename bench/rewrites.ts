// R1 and R2: the CPU time of flushes and merges, with their checks. All versions run at the same time. Each gets a load in two halves,
// flushes both, and merges them.
import { dayMs, minuteMs } from '../src/base/index.ts';
import { sendTo } from './load/sender.ts';
import { post } from './node-calls.ts';
import { timbala } from './peers.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, dayOfSeries, loadOf, manySeries, Measurements, type Version, withServer } from './run.ts';

/** The day is old, so that its parts get rollups. */
const shapes = { '100k series': manySeries, 'an old day': { ...dayOfSeries, endedMs: 40 * dayMs } };

export async function benchRewrites(options: BenchOptions, versions: readonly Version[]): Promise<Row[]> {
  const measurements = new Measurements();
  for (const [shapeName, shape] of Object.entries(shapes)) {
    const { bodies, samplesCount } = loadOf(options, shape);
    const shards = [...Map.groupBy(bodies, ({ shard }) => shard).values()];
    const halves = [0, 1].map((half) =>
      shards.flatMap((own) => own.filter((_, index) => Math.floor((2 * index) / own.length) === half)),
    );
    const measure = ({ name, checkout }: Version): Promise<void> =>
      withServer(options, timbala(name, checkout), async (server) => {
        const nsOf = async (action: string): Promise<number> => {
          const before = server.cpuSeconds();
          await post(server.url, `/internal/${action}`);
          return (1e9 * (server.cpuSeconds() - before)) / samplesCount;
        };
        let flushNs = 0;
        for (const half of halves) {
          await sendTo(server, half);
          await server.quiet(minuteMs);
          flushNs += await nsOf('flush');
        }
        measurements.add(`R1 flush, ${shapeName}`, 'ns/sample', name, flushNs);
        measurements.add(`R2 merge, ${shapeName}`, 'ns/sample', name, await nsOf('compact'));
      });
    for (let round = 1; round <= options.rounds; round++) {
      progress(`R1, R2: ${shapeName}, round ${round}`);
      await Promise.all(versions.map(measure));
    }
  }
  return measurements.rows();
}
