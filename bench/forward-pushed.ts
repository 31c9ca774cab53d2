// O5 to O8: what it costs to forward pushed samples, and how many one node forwards. A sender pushes as fast as it is acknowledged, and the
// receiver responds at once. A node also stores the samples, so its cost is the difference from a node without an entry. vmagent stores
// nothing, so all of its CPU time counts. It sends remote write 1.0 too.
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs, SeededRandom } from '../src/base/index.ts';
import { serve, withEnding } from '../test/scrape/support.ts';
import { freeAddress } from '../test/support/ports.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { findProgram } from '../test/support/servers.ts';
import type { LoadBody } from './load/generator.ts';
import { send } from './load/sender.ts';
import { metricsAt } from './node-calls.ts';
import type { Peer } from './peer.ts';
import { timbala } from './peers.ts';
import type { Row } from './report.ts';
import { type BenchOptions, loadOf, type LoadShape, Measurements, turns, withServer } from './run.ts';

export const vmagentName = 'vmagent';

const usualLoad = { seriesCount: 100_000, scrapesCount: 12 };
/** With 1 GiB, the cache has room for about a third of these series. */
const largeLoad = { seriesCount: 200_000, scrapesCount: 3 };
const smallMemory = '--memory=1GiB';
const waitMsMax = 2 * minuteMs;
const quietMsMax = 4 * secondMs;

function node(url: string | undefined, extraArguments: readonly string[] = []): Peer {
  const plain = timbala('timbala');
  const entry = { remote_write: [{ name: 'hub', url }], timbala: { forward: [{ name: 'hub', pushed: true }] } };
  const config = JSON.stringify(url ? entry : {});
  return { ...plain, launch: (options) => plain.launch({ ...options, config, extraArguments }) };
}

const vmagent = (command: string, url: string): Peer => ({
  ...timbala(vmagentName),
  isOurs: false,
  async launch({ directory }) {
    const address = await freeAddress();
    const commandArguments = [
      `-httpListenAddr=${address}`,
      `-remoteWrite.url=${url}`,
      '-remoteWrite.forcePromProto',
      `-remoteWrite.tmpDataPath=${join(directory, 'data')}`,
    ];
    const logFile = join(directory, 'log');
    return { name: vmagentName, command, commandArguments, url: `http://${address}`, logFile, readyPath: '/health' };
  },
});

/** How many samples it has passed on, and whether further ones wait. */
async function progressOf({ url }: ServerProcess) {
  const page = await metricsAt(url);
  if (page('timbala_forward_recent_gaps') > 0) throw new Error('the node has not kept up, and has noted a gap');
  return {
    sentCount: page('timbala_forward_samples_total', '"sent"') + page('vmagent_remotewrite_block_size_rows_sum'),
    isBusy: page('vmagent_remotewrite_pending_data_bytes') > 0,
  };
}

/** The first scrape fills the caches, and is not measured. */
function measure(
  options: BenchOptions,
  peer: Peer,
  shape: LoadShape,
  { isForwarding = true, isShuffled = false } = {},
) {
  const { bodies } = loadOf(options, shape);
  const firstCount = Math.ceil(bodies.length / shape.scrapesCount) + options.connections;
  return withServer(options, peer, async (server) => {
    let pushedCount = 0;
    const push = async (some: readonly LoadBody[]) => {
      const cpuBefore = server.cpuSeconds();
      const beganMs = performance.now();
      const { samplesCount } = await send(server.url, some);
      pushedCount += samplesCount;
      const isDone = async (): Promise<boolean> => {
        const { sentCount, isBusy } = await progressOf(server);
        return !isForwarding || (sentCount >= pushedCount && !isBusy);
      };
      for (; !(await isDone()); await sleep(200))
        if (performance.now() - beganMs > waitMsMax) throw new Error(`${peer.name} has not sent all samples`);
      const rate = (secondMs * samplesCount) / (performance.now() - beganMs);
      await server.quiet(quietMsMax);
      return { rate, micros: (1e6 * (server.cpuSeconds() - cpuBefore)) / samplesCount };
    };
    await push(bodies.slice(0, firstCount));
    const random = new SeededRandom(options.seed);
    const rest = bodies.slice(firstCount).map((body, at) => ({ body, place: isShuffled ? random.float() : at }));
    return await push(rest.sort((a, b) => a.place - b.place).map(({ body }) => body));
  });
}

export async function benchPushed(options: BenchOptions): Promise<Row[]> {
  const into = new Measurements();
  const program = findProgram(vmagentName);
  if (!program) console.error(`SKIPPED: ${vmagentName}: no such program on PATH`);
  await withEnding(async (t) => {
    const address = await serve(t, (request, response) => {
      void finished(request.resume()).then(
        () => response.writeHead(204).end(),
        () => {},
      );
    });
    const url = `http://${address}/api/v1/write`;
    for (const peer of turns('forward, pushed', options.rounds, [
      node(url),
      ...(program ? [vmagent(program, url)] : []),
    ])) {
      const { rate, micros } = await measure(options, peer, usualLoad);
      const storing = peer.isOurs
        ? await measure(options, node(undefined), usualLoad, { isForwarding: false })
        : { micros: 0 };
      into.add('O5 CPU time for forwarding a pushed sample', 'µs', peer.name, micros - storing.micros);
      into.add('O6 pushed samples are forwarded at', 'samples/s', peer.name, rate);
      if (!peer.isOurs) continue;
      const full = await measure(options, node(url, [smallMemory]), largeLoad);
      into.add('O7 the same with a full cache', 'samples/s', peer.name, full.rate);
      const shuffled = await measure(options, peer, usualLoad, { isShuffled: true });
      into.add('O8 the same in shuffled order', 'samples/s', peer.name, shuffled.rate);
    }
  });
  return into.rows();
}
