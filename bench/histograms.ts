// H1 and H2: native histograms: CPU time to take them in, bytes that one takes on disk, and panels over them. VictoriaMetrics is no
// peer here: it turns them into counters of its own.
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, secondMs, SeededRandom } from '../src/base/index.ts';
import type { NativeHistogram } from '../src/model/index.ts';
import { histogramScraper } from '../src/model/test-histograms.ts';
import { encodeHistogramMessage } from '../src/wire/index.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { sendBody } from './load/sender.ts';
import { encodeLabelFields, WriteRequestBuilder } from './load/write-request.ts';
import { extent, pathOf, timedRequest } from './query.ts';
import { progress } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, withServer } from './run.ts';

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

async function measureLoad(
  options: BenchOptions,
  { id, seriesCount, queriesCount }: (typeof loads)[number],
  measurements: Measurements,
): Promise<void> {
  const targets = targetsOf(options, seriesCount);
  const endMs = loadEndMs;
  const bodies = [...bodiesOf(targets, endMs - durationMs)];
  const histogramsCount = targets.length * bodies.length;
  for (let round = 0; round < options.rounds; round++) {
    for (const peer of options.peers.filter(({ name }) => name !== 'victoriametrics')) {
      progress(`${id}: ${peer.name}, round ${round + 1}`);
      await withServer(options, peer, async (server, directory) => {
        const client = openClient(server.url);
        const idleSeconds = server.cpuSeconds();
        for (const body of bodies) await sendBody(client, body);
        const seconds = server.cpuSeconds() - idleSeconds;
        measurements.add(`${id} histograms taken in, a CPU-second`, 'k', peer.name, histogramsCount / seconds / 1000);
        await server.quiet(quietTimeoutMs);
        for (const text of panels) {
          const path = pathOf({ text, rangeMs: durationMs, stepMs: minuteMs }, endMs);
          const times: number[] = [];
          for (let i = 0; i < queriesCount; i++) {
            const { elapsedMs, answer } = await timedRequest(client, path);
            times.push(elapsedMs);
            if (i === 0) progress(`${peer.name}: ${extent(answer)}`);
          }
          measurements.add(`${id} \`${text}\``, 'ms', peer.name, Math.min(...times));
        }
        await client.destroy();
        await peer.compact(server.url);
        await sleep(settledMs);
        const bytes = directoryBytes(directory, peer.disk.withIndex) / histogramsCount;
        measurements.add(`${id} disk, with index`, 'B/histogram', peer.name, bytes);
      });
    }
  }
}

export async function benchHistograms(options: BenchOptions, names: RegExp): Promise<Measurements> {
  const measurements = new Measurements();
  for (const load of loads.filter(({ id }) => names.test(id))) await measureLoad(options, load, measurements);
  return measurements;
}
