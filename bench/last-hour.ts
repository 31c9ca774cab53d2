// Q1h: the panels of Q1 over the last hour, which is in memory. The servers run together, and take turns.
import { hourMs, minuteMs, secondMs } from '../src/base/index.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { openClient } from './load/client.ts';
import { sendTo } from './load/sender.ts';
import { benchQueries, pathOf, timedRequest } from './query.ts';
import type { Row } from './report.ts';
import { type BenchOptions, loadEndMs, loadOf, Measurements, rotated, scrapeIntervalMs } from './run.ts';
import { withGroup } from './side-by-side.ts';

const shape = { seriesCount: 21_000, scrapesCount: hourMs / scrapeIntervalMs };
/** The peers are so slow at `quantile_over_time` that it would hide all other panels. */
const paths = benchQueries
  .filter(({ rangeMs, text }) => rangeMs > 0 && !text.includes('quantile_over_time'))
  .map(({ text }) => pathOf({ text, rangeMs: hourMs, stepMs: scrapeIntervalMs }, loadEndMs));
const warmUpTurns = 3;
const turnsPerRound = 5;

async function cpuMsOfPanel(server: ServerProcess): Promise<number> {
  const client = openClient(server.url);
  const before = server.cpuSeconds();
  for (const path of paths) await timedRequest(client, path);
  await client.close();
  return (secondMs * (server.cpuSeconds() - before)) / paths.length;
}

export async function benchLastHour(options: BenchOptions): Promise<Row[]> {
  const into = new Measurements();
  await withGroup(options, options.peers, async (group) => {
    for (const { server } of group) await sendTo(server, loadOf(options, shape).bodies);
    for (const { server } of group) await server.quiet(minuteMs);
    for (let turn = 0; turn < warmUpTurns + turnsPerRound * options.rounds; turn++) {
      for (const { peer, server } of rotated(group, turn)) {
        const cpuMs = await cpuMsOfPanel(server);
        if (turn >= warmUpTurns) into.add('Q1h a panel over the last hour, CPU time', 'ms', peer.name, cpuMs);
      }
    }
  });
  return into.rows();
}
