// Q7: panels, rules and variables of a Kubernetes site. The servers run together and take turns. Before each turn they get a further
// scrape, in which some pods are replaced, and the queries move on by as much. So no turn finds the series of the one before.
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, present, secondMs, sumOf, windowMs } from '../src/base/index.ts';
import { LocalCluster } from '../test/support/local-cluster.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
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
const loadedScrapesCount = 150;
const scrapesPerBody = 10;
export const loadedMs = loadedScrapesCount * siteIntervalMs;
/** V8 needs about so many turns after the first to compile a query worker. */
const warmUpTurnsCount = 4;
const warmTurnsCount = 3;
const turnsCount = 1 + warmUpTurnsCount + warmTurnsCount;
/** V8 collects an idle heap within two minutes. */
const restMs = 130 * secondMs;
const restMemory = 'Q7 memory at rest';
const differing = 'Q7 answers that differ between versions';
export const secondServerLagMs = 7 * secondMs;
/** Clusters and pairs store each series several times, so their sites are smaller. */
const copiedScale = 1 / 3;

/** A server, or the member of a cluster that gets the requests. */
interface Asked extends Started {
  readonly otherMembers?: readonly ServerProcess[];
}

/** The site as each server of a pair scrapes it, or as a single one does. */
type Sites = readonly [KubernetesSite, ...KubernetesSite[]];

const processesOf = ({ server, otherMembers = [] }: Asked): ServerProcess[] => [server, ...otherMembers];
const untilAllIdle = (group: readonly Asked[]): Promise<void> =>
  untilIdle(group.flatMap(processesOf).map((server) => ({ server })));

export async function scrape(group: readonly Started[], site: KubernetesSite, scrapesCount: number): Promise<void> {
  const bodies = site.advance(scrapesCount);
  await Promise.all(group.map(({ server }) => sendTo(server, bodies)));
}

export async function load(group: readonly Started[], site: KubernetesSite): Promise<void> {
  for (let sent = 0; sent < loadedScrapesCount; sent += scrapesPerBody) await scrape(group, site, scrapesPerBody);
}

/** Asks each server each query once. Without a name, nothing is recorded. */
async function askAll(
  group: readonly Asked[],
  endMs: number,
  name: string | undefined,
  into: Measurements,
): Promise<void> {
  // VictoriaMetrics shows new samples only after a while, unless it is told to flush.
  for (const { peer, server } of group) if (!peer.isOurs) await peer.flush?.(server.url);
  await untilAllIdle(group);
  for (const asked of group) {
    const { peer, server } = asked;
    const client = openClient(server.url);
    for (const query of panelQueries) {
      const meters = processesOf(asked).map(({ pid }) => cpuMeter(pid));
      const { elapsedMs } = await timedRequest(client, query.pathAt(endMs));
      if (name === undefined) continue;
      const cpuMs = sumOf(meters, (usedMs) => usedMs());
      into.add(`${name}, CPU time: ${query.name}`, 'ms', peer.name, cpuMs);
      into.add(`${name}, latency: ${query.name}`, 'ms', peer.name, elapsedMs);
    }
    await client.close();
    await untilAllIdle(group);
  }
}

/** `endMsAt` gives the end of the queries in a turn. If the processes are new, their first turn has a row of its own. */
async function takeTurns(
  stage: { readonly name: string; readonly isNew: boolean; readonly endMsAt: (turn: number) => number },
  group: readonly Asked[],
  sites: Sites,
  into: Measurements,
): Promise<void> {
  progress(stage.name);
  for (let turn = stage.isNew ? 0 : warmUpTurnsCount; turn < turnsCount; turn++) {
    for (const site of sites) await scrape(group, site, 1);
    const state = turn === 0 ? 'first turn after a start' : turn > warmUpTurnsCount ? 'warm' : undefined;
    await askAll(rotated(group, turn), stage.endMsAt(turn), state && `${stage.name}, ${state}`, into);
  }
}

/** Versions of a single node must also agree in every byte. In a cluster, the last digits of a sum depend on the names of the members. */
async function compareAll(group: readonly Asked[], endMs: number, into: Measurements): Promise<void> {
  // VictoriaMetrics ends series, and computes rates, by rules of its own.
  const clients = group
    .filter(({ peer }) => peer.name !== 'victoriametrics')
    .map(({ peer, server, otherMembers }) => ({
      name: peer.name,
      client: openClient(server.url),
      isExact: peer.isOurs && !otherMembers,
    }));
  for (const { name, pathAt } of panelQueries.filter((query) => !query.name.startsWith('values'))) {
    await compareAnswers(name, pathAt(endMs), clients);
    const hashes = new Set<string>();
    for (const { client } of clients.filter(({ isExact }) => isExact))
      hashes.add(hash('sha256', (await timedRequest(client, pathAt(endMs))).answer));
    if (hashes.size > 1) progress(`ANSWERS DIFFER in some bytes: ${name}`);
    into.add(differing, 'queries', 'timbala', Number(hashes.size > 1));
  }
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

const loadStartMs = loadEndMs - 2 * windowMs;
const siteOf = ({ seed, scale }: BenchOptions, startMs = loadStartMs, labels = {}): KubernetesSite =>
  new KubernetesSite(seed, dashboardsLayout(scale), startMs, labels);

async function measureHead(name: string, group: readonly Asked[], sites: Sites, into: Measurements): Promise<void> {
  const [first] = sites;
  await takeTurns({ name, isNew: true, endMsAt: () => first.timeMs }, group, sites, into);
  await compareAll(group, first.timeMs, into);
}

async function measureNode(options: BenchOptions, group: readonly Started[], names: RegExp, into: Measurements) {
  const site = siteOf(options);
  progress(`Q7: loading ${site.seriesCount} series`);
  await load(group, site);
  if (names.test('head')) await measureHead('Q7 head', group, [site], into);
  if (!['disk', 'rest', 'later'].some((name) => names.test(name))) return;
  await Promise.all(group.map(async ({ peer, server }) => peer.flush?.(server.url)));
  await untilIdle(group);
  const flushedMs = site.timeMs;
  const again = await Promise.all(group.map(restarted));
  try {
    const endMsAt = (turn: number): number => flushedMs - (turnsCount - 1 - turn) * siteIntervalMs;
    await takeTurns({ name: 'Q7 disk', isNew: true, endMsAt }, again, [site], into);
    if (names.test('rest')) {
      progress('Q7 disk: resting');
      await sleep(restMs);
      for (const { peer, server } of again) into.add(restMemory, 'MB', peer.name, server.memory().residentBytes / 1e6);
      await askAll(again, flushedMs, 'Q7 disk, after rest', into);
    }
    if (!names.test('later')) return await compareAll(again, flushedMs, into);
    await takeTurns({ name: 'Q7 disk and head', isNew: false, endMsAt: () => site.timeMs }, again, [site], into);
    await compareAll(again, site.timeMs, into);
    await readNewPart(again, site, into);
  } finally {
    await Promise.all(again.map(({ server }) => server.kill()));
  }
}

async function measurePair(options: BenchOptions, group: readonly Started[], into: Measurements): Promise<void> {
  const sites = [
    siteOf(options, loadStartMs, { __replica__: 'a' }),
    siteOf(options, loadStartMs + secondServerLagMs, { __replica__: 'b' }),
  ] as const;
  for (const site of sites) await load(group, site);
  await measureHead('Q7 pair', group, sites, into);
}

/** Each of three members has all series. Five aggregate their shares as fragments. */
const clusters = { 'three members': 3, 'five members': 5 };

/** The CPU time is that of all members. */
async function measureMembers(options: BenchOptions, name: string, nodesCount: number, into: Measurements) {
  const root = join(options.workDirectory, 'members');
  const group: Asked[] = [];
  const started: LocalCluster[] = [];
  try {
    for (const peer of options.peers) {
      const directory = join(root, peer.name);
      const cluster = await LocalCluster.start({ directory, nodesCount, checkout: peer.checkout });
      started.push(cluster);
      const [first, ...otherMembers] = cluster.nodes.map((node) => node.process);
      group.push({ peer, directory, server: present(first, 'a member'), otherMembers });
    }
    // The last turn ends now, because members would compare each further scrape in a window that has ended.
    const site = siteOf(options, Date.now() - loadedMs - turnsCount * siteIntervalMs);
    await load(group, site);
    for (const cluster of started)
      await cluster.until(minuteMs, (statuses) => statuses.every(({ marks }) => marks.dueCount === 0));
    await measureHead(`Q7 ${name}`, group, [site], into);
  } finally {
    await Promise.all(started.map((cluster) => cluster.kill()));
    removeDirectory(root);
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

/** `names` chooses among 'head', 'disk', 'rest', 'later', 'pair' and `clusters`. Pairs and clusters have only versions of our node. */
export async function benchPanels(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const into = new Measurements();
  const copied = { ...options, scale: copiedScale * options.scale };
  for (let round = 0; round < options.rounds; round++) {
    const peers = rotated(options.peers, round);
    const ours = peers.filter(({ isOurs }) => isOurs);
    if (['head', 'disk', 'rest', 'later'].some((name) => names.test(name)))
      await withGroup(options, peers, (group) => measureNode(options, group, names, into));
    if (names.test('pair')) await withGroup(copied, ours, (group) => measurePair(copied, group, into));
    for (const [name, nodesCount] of Object.entries(clusters))
      if (names.test(name)) await measureMembers({ ...copied, peers: ours }, name, nodesCount, into);
  }
  const {
    memory = [],
    times = [],
    answers = [],
  } = Object.groupBy(into.rows(), ({ what }) =>
    what === restMemory ? 'memory' : what === differing ? 'answers' : 'times',
  );
  const differingCount = sumOf(answers[0]?.turns?.get('timbala') ?? [], (count) => count);
  const means = summarized(times, options.peers);
  const differences = { what: differing, unit: 'queries', figures: new Map([['timbala', differingCount]]) };
  return [...means, ...restAgainstWarm(means), ...memory, differences];
}
