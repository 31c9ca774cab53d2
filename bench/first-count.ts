// Q6: the CPU time of the first `count` over a million series, in the head and then in parts.
import { minuteMs, secondMs } from '../src/base/index.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { PrometheusApi } from '../test/support/prometheus-api.ts';
import { sendTo } from './load/sender.ts';
import type { Row } from './report.ts';
import { type BenchOptions, loadEndMs, loadOf, Measurements, turns, withServer } from './run.ts';

const shape = { seriesCount: 1_000_000, scrapesCount: 2 };
const count = { query: 'count({job!=""})', time: String(loadEndMs / secondMs) };

async function cpuMsOfCount(server: ServerProcess): Promise<number> {
  await server.quiet(minuteMs);
  const before = server.cpuSeconds();
  const { data, error } = await new PrometheusApi(server.url).call<{ result: unknown[] }>('query', count);
  if (data?.result.length !== 1) throw new Error(`${server.name} has not counted: ${error}`);
  return secondMs * (server.cpuSeconds() - before);
}

export async function benchFirstCount(options: BenchOptions): Promise<Row[]> {
  const into = new Measurements();
  // Some of the others refuse so many series in one query.
  for (const peer of turns(
    'Q6',
    options.rounds,
    options.peers.filter(({ isOurs }) => isOurs),
  )) {
    await withServer(options, peer, async (server) => {
      await sendTo(server, loadOf(options, shape).bodies);
      into.add('Q6 first count in the head, CPU time', 'ms', peer.name, await cpuMsOfCount(server));
      await peer.flush?.(server.url);
      into.add('Q6 first count in parts, CPU time', 'ms', peer.name, await cpuMsOfCount(server));
    });
  }
  return into.rows();
}
