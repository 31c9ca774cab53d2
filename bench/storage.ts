// S1: bytes a sample takes on disk once the data is in its final form, on a recorded capture (real values compress as no
// generated ones do) or, where there is none, on a generated load with churn.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, secondMs } from '../src/base/index.ts';
import { countSamples, decodeCapture, defaultCapture } from '../test/support/capture.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { type LoadBody, loadDefaults, prepareLoad } from './load/generator.ts';
import { sendTo } from './load/sender.ts';
import type { Peer } from './peer.ts';
import { progress } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, withServer } from './run.ts';

const quietTimeoutMs = 120 * secondMs;
const settledMs = 15 * secondMs;

export function loadForStorage(options: BenchOptions): {
  name: string;
  bodies: readonly LoadBody[];
  samplesCount: number;
} {
  if (options.captureFile !== undefined || !defaultCapture.skip) {
    const captured = decodeCapture(readFileSync(options.captureFile ?? defaultCapture.path()));
    // A series may be in any body, so only a single shard keeps its samples in order.
    const bodies = captured.map((body) => ({ shard: 0, samplesCount: countSamples(body), body }));
    return { name: 'capture at 15 s', bodies, samplesCount: bodies.reduce((sum, each) => sum + each.samplesCount, 0) };
  }
  console.error(`${defaultCapture.skip}\nWithout it or --capture=FILE, the values are generated, which says less.`);
  const durationMs = 6 * hourMs;
  const load = prepareLoad({
    ...loadDefaults,
    seed: options.seed,
    targetsCount: scaled(10, options.scale),
    intervalsMs: [15 * secondMs, 30 * secondMs, 60 * secondMs],
    lifetimeMs: 4 * hourMs,
    startMs: loadEndMs - durationMs,
    durationMs,
  });
  return { name: 'generated, with churn', ...load };
}

/** Waits until the data has kept its size for a while: merges may run on, and their inputs are deleted later. */
async function settled(bytes: () => number): Promise<void> {
  const deadlineMs = performance.now() + quietTimeoutMs;
  let before = Number.NaN;
  for (let now = bytes(); now !== before && performance.now() < deadlineMs; now = bytes()) {
    before = now;
    await sleep(settledMs);
  }
}

export async function benchStorage(options: BenchOptions): Promise<Measurements> {
  const measurements = new Measurements();
  const load = loadForStorage(options);
  progress('S1');
  // Sizes do not depend on speed, so there is one round, with all servers at once.
  const measure = (peer: Peer): Promise<void> =>
    withServer(options, peer, async (server, directory) => {
      await sendTo(server, load.bodies);
      await server.quiet(quietTimeoutMs);
      await peer.compact(server.url);
      await settled(() => directoryBytes(directory, peer.disk.withIndex));
      // VictoriaMetrics writes parts of its index only as it stops, and Thanos its blocks.
      await server.stop(quietTimeoutMs);
      const perSample = (accept: (path: string) => boolean): number =>
        directoryBytes(directory, accept) / load.samplesCount;
      const unit = 'B/sample';
      measurements.add(`S1 ${load.name}: values and timestamps`, unit, peer.name, perSample(peer.disk.samples));
      measurements.add(`S1 ${load.name}: with index`, unit, peer.name, perSample(peer.disk.withIndex));
    });
  await Promise.all(options.peers.map(measure));
  return measurements;
}
