// A real node that replaces a lost store is killed while pieces fill it. Samples are deleted and corrected while it is down.
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { dayMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { body, histogramSample, type Sample } from '../crash/world.ts';

const windowsCount = 80;
const partMs = 32 * dayMs;
const endMs = Math.floor(Date.now() / partMs) * partMs - partMs;
const timesMs = Array.from({ length: windowsCount }, (_, index) => endMs - (windowsCount - index) * partMs).flatMap(
  (startMs) => [1, 2, 3, 4].map((minutes) => startMs + minutes * minuteMs),
);
const floatSeries = Array.from({ length: 30 }, (_, series) => series);
const histogramSeries = 30;
const bitsOf = (value: number): bigint => new BigUint64Array(Float64Array.of(value).buffer)[0] ?? 0n;
const floatsOf = (series: number, value: number): Sample[] =>
  timesMs.map((timestampMs) => ({ series, timestampMs, bits: bitsOf(value) }));

async function post(node: LocalNode, path: string, sent?: Uint8Array): Promise<void> {
  const headers = sent ? { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' } : {};
  const response = await fetch(`${node.url}${path}`, { method: 'POST', headers, ...(sent && { body: sent }) });
  assert.ok(response.ok, await response.text());
}

/** Every sample, with its histogram. */
async function everything({
  url,
}: LocalNode): Promise<readonly { metric: { series: string }; values?: [number, string][]; histograms?: unknown[] }[]> {
  const parameters = { query: '{series!=""}[8y]', time: `${endMs / 1000}` };
  const answer = await new PrometheusApi(url).call<{ result: never[] }>('query', parameters);
  return answer.data?.result ?? assert.fail(answer.error);
}

/** The starts of the windows that a log names as filled, without the current one, which has the nodes' own metrics. */
const filledWindows = (log: string): number[] =>
  Array.from(log.matchAll(/"fromMs":(\d+).*"window-filled"/g), ([, fromMs]) => Number(fromMs)).filter(
    (fromMs) => fromMs < endMs,
  );

test('a node that is killed while it is filled continues, and has every sample in the end', async (t) => {
  const directory = temporaryDirectory('fill');
  const cluster = await LocalCluster.start({ directory, nodesCount: 3 });
  t.after(async () => {
    await cluster.kill();
    removeDirectory(directory);
  });
  const [first, second, replaced] = cluster.nodes as [LocalNode, LocalNode, LocalNode];
  const isAtRest = (): Promise<boolean> =>
    cluster.until(3 * minuteMs, (statuses) =>
      statuses.every(
        ({ marks, losses, fill }) => marks.dueCount === 0 && !fill && losses.every(({ isHealed }) => isHealed),
      ),
    );
  const histograms = countingHistograms(new SeededRandom(1), timesMs.length, 9);
  await post(first, '/api/v1/write', body(floatSeries.flatMap((series) => floatsOf(series, 100 + series))));
  await post(
    first,
    '/api/v1/write',
    body(histograms.map((each, index) => histogramSample(histogramSeries, timesMs[index] ?? 0, each))),
  );
  assert.ok(await isAtRest());
  for (const node of cluster.nodes) await post(node, '/internal/flush');

  await replaced.kill();
  removeDirectory(join(replaced.directory, 'data'));
  await replaced.spawn();
  const parts = join(replaced.directory, 'data', 'parts');
  const partsCount = (): number =>
    existsSync(parts) ? readdirSync(parts).filter((name) => !name.endsWith('.tmp')).length : 0;
  while (partsCount() < windowsCount / 4) await sleep(5, undefined, { signal: t.signal });
  await replaced.kill();
  const firstLog = readFileSync(replaced.process.logFile, 'utf8');
  const before = filledWindows(firstLog);
  assert.ok(before.length > 0 && partsCount() < windowsCount, `killed after ${before.length} windows`);
  assert.ok(
    before.every((fromMs) => fromMs >= endMs - (partsCount() + 3) * partMs),
    'the newest come first',
  );

  // The delete covers windows that the node has and windows that it lacks. The larger value would win if it came back.
  await post(first, `/api/v1/admin/tsdb/delete_series?match[]=${encodeURIComponent('{series=~"1|2"}')}`);
  await post(first, '/api/v1/write', body(floatsOf(2, 1)));
  const keptCount = partsCount();
  await replaced.spawn();
  await replaced.ready();
  assert.ok(await isAtRest());
  const later = filledWindows(readFileSync(replaced.process.logFile, 'utf8').replace(firstLog, ''));
  assert.deepEqual(
    later.filter((fromMs) => before.includes(fromMs)),
    [],
  );
  // The parts that it has kept include those of the current window.
  assert.ok(later.length >= windowsCount - keptCount && later.length <= windowsCount - keptCount + 2);
  assert.deepEqual(
    readdirSync(parts).filter((name) => name.startsWith('0')),
    [],
  );
  const repaired = /^timbala_cluster_repair_handover_samples_received_total (\d+)/m.exec(
    await (await fetch(`${replaced.url}/metrics`)).text(),
  );
  t.diagnostic(`${keptCount} windows before the kill, ${later.length} after it; repair sent ${repaired?.[1]} samples`);

  const ofCluster = await everything(first);
  await Promise.all([first.kill(), second.kill()]);
  const alone = await everything(replaced);
  assert.deepEqual(alone, ofCluster);
  const seriesOf = (series: number) => alone.find(({ metric }) => metric.series === `${series}`);
  assert.equal(seriesOf(histogramSeries)?.histograms?.length, timesMs.length);
  for (const series of floatSeries) {
    const expected =
      series === 1 ? undefined : timesMs.map((atMs) => [atMs / 1000, `${series === 2 ? 1 : 100 + series}`]);
    assert.deepEqual(seriesOf(series)?.values, expected, `series ${series}`);
  }
});
