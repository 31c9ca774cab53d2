// C3: what a request costs in a cluster of nine, where each one reaches every node. Only CPU time counts, and only after the nodes
// have met all series and compiled their code.
import { secondMs } from '../src/base/index.ts';
import { openClient } from './load/client.ts';
import { type LoadBody, loadDefaults, prepareLoad } from './load/generator.ts';
import { send } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { emptyQuery, pathOf } from './query.ts';
import { type BenchOptions, type Measurements, scaled, turns } from './run.ts';
import type { Store, StoreKind } from './stores.ts';

export const requestsScenario = 'C3 nine nodes';
const nodesCount = 9;
const connectionsCount = 64;
const seriesCount = 25_600;
/** At scale 1. The first third of the writes and of the queries is not measured. */
const scrapesCount = 200;
const queriesCount = 1500;

async function ask(url: string, path: string, count: number, connections: number): Promise<void> {
  let leftCount = count;
  const askInTurn = async (): Promise<void> => {
    const client = openClient(url);
    try {
      while (leftCount-- > 0) {
        const { statusCode, body } = await client.request({ path, method: 'GET' });
        const text = await body.text();
        if (statusCode !== 200 || text.includes('"warnings"')) throw new Error(`${path}: ${statusCode}: ${text}`);
      }
    } finally {
      await client.destroy();
    }
  };
  await Promise.all(Array.from({ length: connections }, askInTurn));
}

type Add = (what: string, seconds: number, count: number) => void;

async function measureWrites(store: Store, bodies: readonly LoadBody[], add: Add): Promise<void> {
  const warmCount = Math.max(connectionsCount, Math.ceil(bodies.length / 3));
  // Cold nodes that meet all series at once miss their deadlines on a small machine.
  for (const body of bodies.slice(0, connectionsCount)) await send(store.writeUrls, [body]);
  await send(store.writeUrls, bodies.slice(connectionsCount, warmCount));
  const [main, all] = [store.mainCpuSeconds(), store.cpuSeconds()];
  await send(store.writeUrls, bodies.slice(warmCount));
  const what = `a write, ${connectionsCount} connections`;
  add(`${what}: CPU of main threads`, store.mainCpuSeconds() - main, bodies.length - warmCount);
  add(`${what}: CPU of all threads`, store.cpuSeconds() - all, bodies.length - warmCount);
}

async function measureQueries(store: Store, path: string, count: number, add: Add): Promise<void> {
  await ask(store.queryUrl, path, count, connectionsCount);
  for (const connections of [connectionsCount, 1]) {
    const before = store.cpuSeconds();
    await ask(store.queryUrl, path, count, connections);
    const how = connections === 1 ? 'one at a time' : `${connections} connections`;
    add(`an empty query, ${how}: CPU of all threads`, store.cpuSeconds() - before, count);
  }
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
    const add: Add = (what, seconds, count) =>
      into.add(`${requestsScenario}, ${what}`, 'ms', kind.name, (seconds * secondMs) / count);
    const store = await kind.start(options.workDirectory, nodesCount);
    try {
      await store.quiet();
      await measureWrites(store, bodies, add);
      await measureQueries(store, pathOf(emptyQuery, endMs), scaled(queriesCount / 3, options.scale), add);
    } finally {
      await store.kill();
    }
  }
}
