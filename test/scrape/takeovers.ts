// Five real nodes scrape 300 targets. One is killed and comes back, and later all are restarted in turn. Every slot must have its sample.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TargetsPage } from '../../src/api/index.ts';
import { present } from '../../src/base/index.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { storedPoints } from './stored-scrapes.ts';
import { dataAt, type Ending, eventually, scratchFolder, serve, textType } from './support.ts';

const targetsCount = 300;

/** `windowMs`: a multiple of the interval, with room for twenty of them and six starts. Returns what it has seen. */
export async function runTakeovers(t: Ending, intervalMs: number, windowMs: number): Promise<string[]> {
  const askedMs = Array.from({ length: targetsCount }, (): number[] => []);
  // Each step ends a series of every target, which the next scraper must mark.
  let step = 0;
  const address = await serve(t, ({ url = '' }, response) => {
    const count = askedMs[Number(url.slice(1))]?.push(Date.now());
    response.writeHead(200, textType).end(`requests_total ${count}\nstep{number="${step}"} 1\n`);
  });
  const directory = scratchFolder();
  const file = join(directory, 'prometheus.yml');
  const groups = askedMs.map((_, index) => ({
    targets: [address],
    labels: { instance: `t${index}`, __metrics_path__: `/${index}` },
  }));
  writeFileSync(
    file,
    JSON.stringify({
      scrape_configs: [{ job_name: 'fleet', scrape_interval: `${intervalMs}ms`, static_configs: groups }],
    }),
  );
  const cluster = await LocalCluster.start({
    directory,
    nodesCount: 5,
    extraArguments: [`--config-file=${file}`, '--scrape=on'],
  });
  t.after(() => cluster.kill());
  const first = present(cluster.nodes[0], 'a node');
  const victim = present(cluster.nodes[2], 'a node');
  const shares = await eventually(async () => {
    const { activeTargets } = await dataAt<TargetsPage>(first.url, 'targets');
    assert.equal(
      activeTargets.filter(({ health, node, owners }) => health === 'up' && node === owners?.[0]).length,
      targetsCount,
    );
    return Array.from(Map.groupBy(activeTargets, ({ node }) => node).values(), ({ length }) => length);
  });
  assert.equal(shares.length, 5);
  await sleep(2 * intervalMs);
  const startMs = Date.now();
  const doublesSinceStart = (): number =>
    askedMs.flatMap((times) =>
      times.filter((timeMs, at) => timeMs > startMs && timeMs - (times[at - 1] ?? 0) < intervalMs / 2),
    ).length;
  await sleep(4 * intervalMs);
  assert.equal(doublesSinceStart(), 0, 'without faults, a target sees one request for each slot');

  await victim.kill();
  step++;
  await sleep(4 * intervalMs);
  for (const node of [victim, ...cluster.nodes]) {
    if (node.isRunning) await node.stop();
    step++;
    await node.spawn();
    await node.ready();
    await sleep(2 * intervalMs);
  }
  const endMs = startMs + windowMs;
  assert.ok(Date.now() < endMs, 'the steps have taken longer than the window');
  await sleep(endMs + intervalMs - Date.now());

  const valueOf = async (query: string): Promise<number> => {
    const { data } = await new PrometheusApi(first.url).query({ query: `scalar(${query})`, timeMs: endMs });
    return Number(data?.result[1]);
  };
  const range = `{job="fleet"}[${windowMs / 1000}s]`;
  const slotsCount = windowMs / intervalMs;
  const markers = (await storedPoints(first.url, startMs, endMs)).filter(({ text }) => text === 'stale');
  const found = {
    whole: await valueOf(
      `count(count_over_time(up${range}) == ${slotsCount} and sum_over_time(up${range}) == ${slotsCount})`,
    ),
    resets: await valueOf(`sum(resets(requests_total${range}))`),
    wrongMarkers: markers.filter(({ labels }) => labels.metricName !== 'step').length,
  };
  const markedCount = new Set(markers.map(({ labels }) => labels.key())).size;
  assert.deepEqual(found, { whole: targetsCount, resets: 0, wrongMarkers: 0 });
  // If two members scrape a slot around the end of a series, the value of one hides the marker of the other.
  assert.ok(markedCount + doublesSinceStart() >= step * targetsCount, `only ${markedCount} series are marked`);
  return [
    `${targetsCount} targets, shared as ${shares.join(', ')}; one request for each slot without faults`,
    `count_over_time(up${range}) is ${slotsCount} for all; no counter fell; no living series is stale`,
    `${markedCount} of ${step * targetsCount} ended series are marked; ${doublesSinceStart()} slots were scraped twice`,
  ];
}
