// Q7: panels, rules and variables of a Kubernetes site. The servers run together and take turns. Before each turn they get a further
// scrape, in which some pods are replaced, and the queries move on by as much. So no turn finds the series of the one before.
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs, windowMs } from '../src/base/index.ts';
import { ServerProcess } from '../test/support/processes.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { dashboardsLayout, KubernetesSite, siteIntervalMs } from './load/kubernetes-site.ts';
import { sendTo } from './load/sender.ts';
import { panelQueries } from './panel-queries.ts';
import type { Peer } from './peer.ts';
import { compareAnswers, timedRequest } from './query.ts';
import { geometricMean, progress, ratioOf, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, rotated } from './run.ts';
import { type Started, untilIdle, withGroup } from './side-by-side.ts';

/** 75 minutes, sent in bodies of five minutes. */
const [loadedScrapesCount, scrapesPerBody] = [150, 10];
export const loadedMs = loadedScrapesCount * siteIntervalMs;
/** V8 needs about so many turns after the first to compile a query worker. */
const warmUpTurnsCount = 4;
const warmTurnsCount = 3;
const turnsCount = 1 + warmUpTurnsCount + warmTurnsCount;
/** V8 collects an idle heap within two minutes. */
const restMs = 130 * secondMs;
const restMemory = 'Q7 memory at rest';

export async function scrape(group: readonly Started[], site: KubernetesSite, scrapesCount: number): Promise<void> {
  const bodies = site.advance(scrapesCount);
  await Promise.all(group.map(({ server }) => sendTo(server, bodies)));
}

export async function load(group: readonly Started[], site: KubernetesSite): Promise<void> {
  for (let sent = 0; sent < loadedScrapesCount; sent += scrapesPerBody) await scrape(group, site, scrapesPerBody);
}

/** Asks each server each query once. Without a name, nothing is recorded. */
async function askAll(
  group: readonly Started[],
  endMs: number,
  name: string | undefined,
  into: Measurements,
): Promise<void> {
  // VictoriaMetrics shows new samples only after a while, unless it is told to flush.
  for (const { peer, server } of group) if (!peer.isOurs) await peer.flush?.(server.url);
  await untilIdle(group);
  for (const { peer, server } of group) {
    const client = openClient(server.url);
    for (const query of panelQueries) {
      const usedMs = cpuMeter(server.pid);
      const { elapsedMs } = await timedRequest(client, query.pathAt(endMs));
      if (name === undefined) continue;
      into.add(`${name}, CPU time: ${query.name}`, 'ms', peer.name, usedMs());
      into.add(`${name}, latency: ${query.name}`, 'ms', peer.name, elapsedMs);
    }
    await client.close();
    await untilIdle(group);
  }
}

/** `endMsAt` gives the end of the queries in a turn. If the processes are new, their first turn has a row of its own. */
async function takeTurns(
  stage: { readonly name: string; readonly isNew: boolean; readonly endMsAt: (turn: number) => number },
  group: readonly Started[],
  site: KubernetesSite,
  into: Measurements,
): Promise<void> {
  progress(stage.name);
  for (let turn = stage.isNew ? 0 : warmUpTurnsCount; turn < turnsCount; turn++) {
    await scrape(group, site, 1);
    const state = turn === 0 ? 'first turn after a start' : turn > warmUpTurnsCount ? 'warm' : undefined;
    await askAll(rotated(group, turn), stage.endMsAt(turn), state && `${stage.name}, ${state}`, into);
  }
}

async function compareAll(group: readonly Started[], endMs: number): Promise<void> {
  // VictoriaMetrics ends series, and computes rates, by rules of its own.
  const clients = group
    .filter(({ peer }) => peer.name !== 'victoriametrics')
    .map(({ peer, server }) => ({ name: peer.name, client: openClient(server.url) }));
  for (const { name, pathAt } of panelQueries.filter((query) => !query.name.startsWith('values')))
    await compareAnswers(name, pathAt(endMs), clients);
  await Promise.all(clients.map(({ client }) => client.close()));
}

async function restarted({ peer, server, directory }: Started): Promise<Started> {
  await server.stop(minuteMs);
  return { peer, directory, server: await ServerProcess.start(await peer.launch({ directory })) };
}

/** The code is compiled by now. A further window is loaded and flushed, so that no cache has anything of what the queries read. */
async function readNewPart(group: readonly Started[], site: KubernetesSite, into: Measurements): Promise<void> {
  progress('Q7 disk: a part that was never read');
  await load(group, site);
  await Promise.all(group.map(async ({ peer, server }) => peer.flush?.(server.url)));
  await askAll(group, site.timeMs, 'Q7 disk, a part that was never read', into);
}

async function measureRound(options: BenchOptions, group: readonly Started[], names: RegExp, into: Measurements) {
  const site = new KubernetesSite(options.seed, dashboardsLayout(options.scale), loadEndMs - 2 * windowMs);
  progress(`Q7: loading ${site.seriesCount} series`);
  await load(group, site);
  const now = (): number => site.timeMs;
  if (names.test('head')) await takeTurns({ name: 'Q7 head', isNew: true, endMsAt: now }, group, site, into);
  await compareAll(group, now());
  if (!names.test('disk')) return;
  await Promise.all(group.map(async ({ peer, server }) => peer.flush?.(server.url)));
  await untilIdle(group);
  const flushedMs = now();
  const again = await Promise.all(group.map(restarted));
  try {
    const endMsAt = (turn: number): number => flushedMs - (turnsCount - 1 - turn) * siteIntervalMs;
    await takeTurns({ name: 'Q7 disk', isNew: true, endMsAt }, again, site, into);
    progress('Q7 disk: resting');
    await sleep(restMs);
    for (const { peer, server } of again) into.add(restMemory, 'MB', peer.name, server.memory().residentBytes / 1e6);
    await askAll(again, flushedMs, 'Q7 disk, after rest', into);
    await takeTurns({ name: 'Q7 disk and head', isNew: false, endMsAt: now }, again, site, into);
    await compareAll(again, now());
    await readNewPart(again, site, into);
  } finally {
    await Promise.all(again.map(({ server }) => server.kill()));
  }
}

/** The rows of each query, for the CPU time of warm ones only, and the geometric means of all. */
function summarized(rows: readonly Row[], peers: readonly Peer[]): Row[] {
  return [...Map.groupBy(rows, ({ what }) => what.slice(0, what.indexOf(':')))].flatMap(([kind, ofKind]) => {
    const meanOf = (valueOf: (row: Row) => number): number => geometricMean(ofKind.map(valueOf));
    const figures = new Map(peers.map(({ name }) => [name, meanOf((row) => row.figures.get(name) ?? Number.NaN)]));
    // A single turn for each server, whose quotients are the means of the ratios of the queries.
    const turns = new Map(peers.map(({ name }) => [name, [meanOf((row) => ratioOf(row, name, peers[0]?.name ?? ''))]]));
    const mean = { what: `${kind}: geometric mean`, unit: 'ms', figures, turns };
    return kind.endsWith('warm, CPU time') ? [...ofKind, mean] : [mean];
  });
}

function restAgainstWarm(means: readonly Row[]): Row[] {
  const [rested, warm] = ['after rest', 'warm'].map((state) =>
    means.find(({ what }) => what === `Q7 disk, ${state}, CPU time: geometric mean`),
  );
  if (!rested || !warm) return [];
  const figures = new Map(
    rested.figures.entries().map(([name, ms]) => [name, ms / (warm.figures.get(name) ?? Number.NaN)]),
  );
  return [{ what: 'Q7 a turn after rest against a warm one', unit: 'times', figures }];
}

/** `names` chooses among 'head' and 'disk'. */
export async function benchPanels(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const into = new Measurements();
  for (let round = 0; round < options.rounds; round++)
    await withGroup(options, rotated(options.peers, round), (group) => measureRound(options, group, names, into));
  const { memory = [], times = [] } = Object.groupBy(into.rows(), ({ what }) =>
    what === restMemory ? 'memory' : 'times',
  );
  const means = summarized(times, options.peers);
  return [...means, ...restAgainstWarm(means), ...memory];
}
