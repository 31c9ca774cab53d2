// H1 and H2: native histograms: CPU time to take them in, bytes that one takes on disk, and panels over them. VictoriaMetrics is no
// peer here: it turns them into counters of its own.
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, secondMs, SeededRandom } from '../src/base/index.ts';
import type { NativeHistogram } from '../src/model/index.ts';
import { histogramScraper } from '../test/fixtures/model/histograms.ts';
import { encodeHistogramMessage } from '../src/wire/index.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { sendBody } from './load/sender.ts';
import { encodeLabelFields, WriteRequestBuilder } from './load/write-request.ts';
import { extent, pathOf, timedRequest } from './query.ts';
import { progress } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, turns } from './run.ts';
import { groupsOf, slicesOf, type Started, withGroup } from './side-by-side.ts';

const metric = 'request_duration_seconds';
const durationMs = 4 * hourMs;
const intervalMs = 15 * secondMs;
/** Observations between two scrapes, at most. */
const observationsMax = 60;
const quietTimeoutMs = 120 * secondMs;
const settledMs = 5 * secondMs;

/** In the small load, much of a node's time goes into compiling its code. */
const loads = [
  { id: 'H1', seriesCount: 200, queriesCount: 5 },
  { id: 'H2', seriesCount: 2000, queriesCount: 3 },
] as const;

type Load = (typeof loads)[number];

const none = new Float64Array(0);

const panels = [
  `histogram_quantile(0.99, sum(rate(${metric}[5m])))`,
  `histogram_quantile(0.99, sum by (service)(rate(${metric}[5m])))`,
  `sum by (service)(histogram_count(rate(${metric}[5m])))`,
] as const;

interface Target {
  readonly labelFields: Uint8Array;
  readonly scrape: () => NativeHistogram;
}

function targetsOf({ seed, scale }: BenchOptions, seriesCount: number): Target[] {
  return Array.from({ length: scaled(seriesCount, scale) }, (_, index) => ({
    labelFields: encodeLabelFields([
      ['__name__', metric],
      ['instance', `host-${index}.example:9100`],
      ['job', 'shop'],
      ['service', `service-${index % 10}`],
    ]),
    scrape: histogramScraper(new SeededRandom(seed + index), observationsMax),
  }));
}

/** One request a scrape. */
function* bodiesOf(targets: readonly Target[], startMs: number): Generator<Uint8Array> {
  const builder = new WriteRequestBuilder();
  for (let timeMs = startMs; timeMs < startMs + durationMs; timeMs += intervalMs) {
    for (const { labelFields, scrape } of targets) {
      builder.addSeries(labelFields, [], none, 0, 0, [encodeHistogramMessage(scrape(), timeMs)]);
    }
    yield builder.finish();
  }
}

async function measureStored(
  { id, queriesCount }: Load,
  { peer, server, directory }: Started,
  histogramsCount: number,
  into: Measurements,
): Promise<void> {
  const client = openClient(server.url);
  for (const text of panels) {
    const path = pathOf({ text, rangeMs: durationMs, stepMs: minuteMs }, loadEndMs);
    const times: number[] = [];
    for (let i = 0; i < queriesCount; i++) {
      const { elapsedMs, answer } = await timedRequest(client, path);
      times.push(elapsedMs);
      if (i === 0) progress(`${peer.name}: ${extent(answer)}`);
    }
    into.add(`${id} \`${text}\``, 'ms', peer.name, Math.min(...times));
  }
  await client.destroy();
  await peer.compact(server.url);
  await sleep(settledMs);
  const bytes = directoryBytes(directory, peer.disk.withIndex) / histogramsCount;
  into.add(`${id} disk, with index`, 'B/histogram', peer.name, bytes);
}

async function measureLoad(options: BenchOptions, load: Load, into: Measurements): Promise<void> {
  const targets = targetsOf(options, load.seriesCount);
  const bodies = [...bodiesOf(targets, loadEndMs - durationMs)];
  const histogramsCount = targets.length * bodies.length;
  const groups = groupsOf(options.peers.filter(({ name }) => name !== 'victoriametrics'));
  for (const { peers } of turns(load.id, options.rounds, groups)) {
    await withGroup(options, peers, async (group) => {
      const allQuiet = (): Promise<unknown> => Promise.all(group.map(({ server }) => server.quiet(quietTimeoutMs)));
      await allQuiet();
      const trials = group.map(({ peer, server }) => ({
        peer,
        server,
        client: openClient(server.url),
        cpuBefore: server.cpuSeconds(),
      }));
      for (const [{ client }, some] of slicesOf(trials, bodies)) for (const body of some) await sendBody(client, body);
      await allQuiet();
      for (const { peer, server, client, cpuBefore } of trials) {
        const perSecond = histogramsCount / (server.cpuSeconds() - cpuBefore);
        into.add(`${load.id} histograms taken in, a CPU-second`, 'k', peer.name, perSecond / 1000);
        await client.destroy();
      }
      for (const started of group) await measureStored(load, started, histogramsCount, into);
    });
  }
}

export async function benchHistograms(options: BenchOptions, names: RegExp): Promise<Measurements> {
  const measurements = new Measurements();
  for (const load of loads.filter(({ id }) => names.test(id))) await measureLoad(options, load, measurements);
  return measurements;
}
