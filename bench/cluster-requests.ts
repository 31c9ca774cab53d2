// C3: what a request costs in a cluster of nine, where each one reaches every node: CPU time and counts. Measuring begins when the nodes
// have met all series and compiled their code.
import { secondMs } from '../src/base/index.ts';
import { openClient } from './load/client.ts';
import { type LoadBody, loadDefaults, prepareLoad } from './load/generator.ts';
import { send } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { emptyQuery, pathOf } from './query.ts';
import { progress } from './report.ts';
import { type BenchOptions, type Measurements, scaled, turns } from './run.ts';
import type { Store, StoreKind } from './stores.ts';

export const requestsScenario = 'C3 nine nodes';
const nodesCount = 9;
const connectionsCount = 64;
const seriesCount = 25_600;
/** At scale 1. The first third is not measured. */
const scrapesCount = 200;
/** Of each measurement, and before them. */
const queriesCount = 500;

async function ask(url: string, path: string, count: number, connections: number): Promise<void> {
  let leftCount = count;
  const askInTurn = async (): Promise<void> => {
    const client = openClient(url);
    try {
      while (leftCount-- > 0) {
        const { statusCode, body } = await client.request({ path, method: 'GET' });
        const text = await body.text();
        if (statusCode !== 200 || text.includes('"warnings"')) progress(`not a complete answer: ${text}`);
      }
    } finally {
      await client.destroy();
    }
  };
  await Promise.all(Array.from({ length: connections }, askInTurn));
}

/** Runs `count` requests, and notes what each of them has cost. */
type Measure = (what: string, count: number, run: () => Promise<unknown>) => Promise<void>;

async function usageOf(store: Store): Promise<(readonly [what: string, unit: string, amount: number])[]> {
  return [
    ['CPU of main threads', 'ms', store.mainCpuSeconds() * secondMs],
    ['CPU of all threads', 'ms', store.cpuSeconds() * secondMs],
    ['requests between nodes', '', await store.counter('timbala_peer_requests_sent_total')],
    // Hints show that the machine was too slow for the load. Their repair is then in the CPU time.
    ['hints', '', await store.counter('timbala_cluster_writes_hints_sent_total')],
  ];
}

async function measureWrites(store: Store, bodies: readonly LoadBody[], measure: Measure): Promise<void> {
  const { writeUrls } = store;
  const warmCount = Math.max(connectionsCount, Math.ceil(bodies.length / 3));
  // Cold nodes that meet all series at once miss their deadlines on a small machine.
  for (const body of bodies.slice(0, connectionsCount)) await send(writeUrls, [body]);
  await send(writeUrls, bodies.slice(connectionsCount, warmCount));
  await store.quiet();
  const measured = bodies.slice(warmCount);
  await measure(`a write, ${connectionsCount} connections`, measured.length, () => send(writeUrls, measured));
}

async function measureQueries({ queryUrl }: Store, path: string, count: number, measure: Measure): Promise<void> {
  await ask(queryUrl, path, count / 10, 1);
  await ask(queryUrl, path, count, connectionsCount);
  await measure(`an empty query, ${connectionsCount} connections`, count, () =>
    ask(queryUrl, path, count, connectionsCount),
  );
  await measure('an empty query, one at a time', count, () => ask(queryUrl, path, count, 1));
}

export async function benchRequests(
  options: BenchOptions,
  kinds: readonly StoreKind[],
  into: Measurements,
): Promise<void> {
  // The samples are recent, like those of real senders: their window has marks, and no repair runs beside the requests.
  const endMs = Date.now();
  const durationMs = scaled(scrapesCount, options.scale) * secondMs;
  const { bodies } = prepareLoad({
    ...loadDefaults,
    seed: options.seed,
    intervalsMs: [secondMs],
    shardsCount: connectionsCount,
    samplesPerBody: scaled(loadDefaults.samplesPerBody, options.requestScale),
    targetsCount: Math.round(seriesCount / seriesPerTarget),
    startMs: endMs - durationMs,
    durationMs,
  });
  for (const kind of turns(requestsScenario, options.rounds, kinds)) {
    const store = await kind.start(options.workDirectory, nodesCount);
    const measure: Measure = async (requests, count, run) => {
      const before = await usageOf(store);
      await run();
      for (const [index, [what, unit, amount]] of (await usageOf(store)).entries()) {
        into.add(
          `${requestsScenario}, ${requests}: ${what}`,
          unit,
          kind.name,
          (amount - (before[index]?.[2] ?? 0)) / count,
        );
      }
    };
    try {
      await store.quiet();
      await measureWrites(store, bodies, measure);
      await store.quiet();
      await measureQueries(store, pathOf(emptyQuery, endMs), scaled(queriesCount, options.scale), measure);
    } finally {
      await store.kill();
    }
  }
}
