// O1 to O4: what forwarding adds to a server that scrapes 300 node exporters. Each program runs twice at the same time, with and without an
// entry of `remote_write`. The receiver responds after 100 ms. At the end it is away for a while, and then takes the backlog.
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs } from '../src/base/index.ts';
import { type Ending, serve, withEnding } from '../test/scrape/support.ts';
import { metricsAt } from './node-calls.ts';
import type { Peer } from './peer.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled } from './run.ts';
import { exporterAnswers, intervalMs, samplesIn, startScraping, warmUpMs } from './scrape.ts';

const roundTripMs = 100;
const fixedBytes = 30e6;

async function startPair(
  t: Ending,
  options: BenchOptions,
  peer: Peer,
  answers: readonly Buffer[],
  targetsCount: number,
) {
  const receiver = { bytes: 0, gate: Promise.resolve() };
  const address = await serve(t, async (request, response) => {
    const { length } = await buffer(request).catch(() => []);
    await receiver.gate.then(() => sleep(roundTripMs));
    receiver.bytes += length;
    response.writeHead(204).end();
  });
  const global = { external_labels: { site: 'north' } };
  const entry = {
    remote_write: [{ name: 'central', url: `http://${address}`, remote_timeout: '5m' }],
    ...(peer.isOurs && { timbala: { forward: [{ name: 'central' }] } }),
  };
  const start = (name: string, more: object) =>
    startScraping(t, options, { ...peer, name }, answers, targetsCount, [], more);
  const [plain, sending] = await Promise.all([
    start(peer.name, { global }),
    start(`${peer.name}-sending`, { global, ...entry }),
  ]);
  const read = async () => {
    const page = await metricsAt(sending.server.url);
    return {
      atMs: performance.now(),
      bytes: receiver.bytes,
      sentCount: page('timbala_forward_samples_total', '"sent"') + page('prometheus_remote_storage_samples_total'),
      addedSeconds: sending.server.cpuSeconds() - plain.server.cpuSeconds(),
      addedBytes: sending.server.memory().residentBytes - plain.server.memory().residentBytes,
    };
  };
  return { name: peer.name, receiver, read };
}

type Pair = Awaited<ReturnType<typeof startPair>>;

async function measureRound({ name, read }: Pair, seriesCount: number, into: Measurements): Promise<void> {
  const before = await read();
  await sleep(3 * intervalMs);
  const after = await read();
  const perSample = (key: keyof typeof after): number =>
    (after[key] - before[key]) / (after.sentCount - before.sentCount);
  into.add('O1 added CPU time for a sample', 'µs', name, 1e6 * perSample('addedSeconds'));
  into.add('O2 bytes sent for a sample', 'B', name, perSample('bytes'));
  into.add('O added memory', 'MB', name, after.addedBytes / 1e6);
  into.add('O3 added memory for a series, above 30 MB', 'B', name, (after.addedBytes - fixedBytes) / seriesCount);
}

/** The pairs take turns, because a drain needs a whole processor. */
async function measureDrains(pairs: readonly Pair[], seriesCount: number, into: Measurements): Promise<void> {
  const backlogScrapes = 4;
  const gates = pairs.map(({ receiver }) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    receiver.gate = promise;
    return resolve;
  });
  await sleep(backlogScrapes * intervalMs);
  for (const [index, { name, read }] of pairs.entries()) {
    const before = await read();
    gates[index]?.();
    let after = before;
    while (after.sentCount - before.sentCount < backlogScrapes * seriesCount) after = await sleep(250).then(read);
    into.add(
      'O4 a backlog drains at',
      'samples/s',
      name,
      (secondMs * (after.sentCount - before.sentCount)) / (after.atMs - before.atMs),
    );
  }
}

export async function benchForward(options: BenchOptions): Promise<Row[]> {
  const answers = await exporterAnswers();
  const targetsCount = scaled(300, options.scale);
  const into = new Measurements();
  const seriesCount = targetsCount * samplesIn(answers[0]);
  await withEnding(async (t) => {
    const peers = options.peers.filter(({ name }) => name === 'timbala' || name === 'prometheus');
    const pairs = await Promise.all(peers.map((peer) => startPair(t, options, peer, answers, targetsCount)));
    await sleep(warmUpMs);
    for (let round = 1; round <= options.rounds; round++) {
      progress(`forward: round ${round}, ${seriesCount} series`);
      await Promise.all(pairs.map((pair) => measureRound(pair, seriesCount, into)));
    }
    await measureDrains(pairs, seriesCount, into);
  });
  return into.rows();
}
