// A flood of new series hits three real nodes of 1 GiB that have a limit, while a real Prometheus writes to one of them. The flood's sender
// changes nodes. One node is killed before the limit is reached, and gets the flood as soon as it is back.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Flood, floodMetric, idLabel, sendFlood } from '../../bench/load/flood.ts';
import type { LimitsPage, NodeStatusPage } from '../../src/api/index.ts';
import { gib, mib, secondMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, type ServerProcess } from '../support/processes.ts';
import { metricKey, PrometheusApi } from '../support/prometheus-api.ts';
import { startPrometheus } from '../support/servers.ts';

/** Another address of loopback than that of Prometheus. */
const floodAddress = '127.0.0.9';
const seriesPerTarget = 200;

export interface FloodSize {
  readonly seriesCount: number;
  /** For all series together, so that the nodes must find out which metric floods. */
  readonly limit: number;
}

/** Throws if a promise is broken. Resolves with the figures, as lines. */
export async function runFlood(size: FloodSize, prometheusPath: string): Promise<string[]> {
  const shell = new Shell();
  const { directory } = shell;
  const target = createServer((_, response) => {
    const lines = Array.from(
      { length: seriesPerTarget },
      (__, i) => `app_${i % 5}{part="${i}"} ${performance.now()}\n`,
    );
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(lines.join(''));
  });
  await once(target.listen(0, '127.0.0.1'), 'listening');
  const targetsPath = join(directory, 'targets.json');
  const setTargets = (...names: string[]): void => {
    const targets = [`127.0.0.1:${(target.address() as AddressInfo).port}`];
    writeFileSync(targetsPath, JSON.stringify(names.map((instance) => ({ targets, labels: { instance } }))));
  };
  let cluster: LocalCluster | undefined;
  let prometheus: ServerProcess | undefined;
  try {
    cluster = await LocalCluster.start({ directory, nodesCount: 3, extraArguments: ['--memory=1GiB'] });
    const [a] = cluster.nodes as [LocalNode];
    writeFileSync(join(directory, 'limits.yml'), `series: ${size.limit}\n`);
    await shell.run(command('timbala config set limits limits.yml'), { 'node-1:9080': a.url });
    setTargets('old');
    const config = prometheusConfig(targetsPath, a.url);
    prometheus = await startPrometheus({ binary: prometheusPath, directory: join(directory, 'prometheus'), config });
    for (const node of cluster.nodes) {
      await until(async () => (await limitsOf(node)).tenants[0]?.limit === size.limit, 'the limit applies');
    }
    const startMs = Date.now();
    const lines = await flood(cluster, size, startMs, () => setTargets('old', 'new'));
    return [...lines, await checkPrometheus(prometheus, cluster), ...(await checkLimit(cluster, size, startMs))];
  } finally {
    target.close().closeAllConnections();
    await Promise.all([prometheus?.kill(), cluster?.kill()]);
    removeDirectory(directory);
  }
}

const prometheusConfig = (targetsPath: string, nodeUrl: string): string =>
  JSON.stringify({
    global: { scrape_interval: '1s' },
    scrape_configs: [{ job_name: 'app', file_sd_configs: [{ files: [targetsPath], refresh_interval: '1s' }] }],
    remote_write: [{ url: `${nodeUrl}/api/v1/write`, queue_config: { batch_send_deadline: '1s' } }],
  });

async function dataOf<Data>({ url }: LocalNode, path: string): Promise<Data> {
  return (await new PrometheusApi(url).get<Data>(path, {})).data ?? assert.fail(path);
}

const limitsOf = (node: LocalNode): Promise<LimitsPage> => dataOf(node, 'status/limits');

async function countOf({ url }: LocalNode, selector: string, timeMs = Date.now()): Promise<number> {
  const { data, error } = await new PrometheusApi(url).query({ query: `count(${selector})`, timeMs });
  return data?.resultType === 'vector' ? Number(data.result[0]?.value?.[1] ?? 0) : assert.fail(error);
}

async function flood(
  cluster: LocalCluster,
  size: FloodSize,
  timestampMs: number,
  addTarget: () => void,
): Promise<string[]> {
  const [a, b, c] = cluster.nodes as [LocalNode, LocalNode, LocalNode];
  const hasTarget = async (instance: string): Promise<boolean> =>
    (await countOf(a, `{__name__=~"app_.*", instance="${instance}"}`)) === seriesPerTarget;
  await until(() => hasTarget('old'), 'Prometheus writes');
  const lines: string[] = [];
  let first = 0;
  const sendTo = async (node: LocalNode, count: number): Promise<void> => {
    const part = new Flood(count);
    const { elapsedMs } = await sendFlood(node.url, part, timestampMs, { first, localAddress: floodAddress });
    first += part.seriesCount;
    lines.push(`${part.seriesCount} new series to node ${node.label} in ${(elapsedMs / secondMs).toFixed(1)} s`);
  };
  const thirdCount = (size.seriesCount - size.limit / 2) / 3;
  await sendTo(c, size.limit / 2);
  await c.kill();
  await sendTo(a, thirdCount);
  addTarget();
  await sendTo(b, thirdCount);
  await c.spawn();
  await sendTo(c, thirdCount);
  await c.ready();
  await until(() => hasTarget('new'), 'the new target is accepted');
  return lines;
}

async function checkPrometheus(prometheus: ServerProcess, { nodes }: LocalCluster): Promise<string> {
  const timeMs = Date.now() - 2 * secondMs;
  const samplesAt = async (url: string): Promise<Map<string, readonly unknown[]>> => {
    const series = await new PrometheusApi(url).raw('{job="app"}[1h]', timeMs);
    return new Map(series.map(({ metric, values = [] }) => [metricKey(metric), values]));
  };
  for (const { url } of nodes) {
    const isEqual = async (): Promise<boolean> =>
      isDeepStrictEqual(await samplesAt(url), await samplesAt(prometheus.url));
    await until(isEqual, 'a node has all samples of Prometheus');
  }
  const metrics = await (await fetch(`${prometheus.url}/metrics`)).text();
  const troubles = [...metrics.matchAll(/^prometheus_remote_storage_samples_(retried|failed)_total\S* (\S+)$/gm)];
  assert.deepEqual(
    troubles.map(([, what, count]) => `${what} ${count}`),
    ['failed 0', 'retried 0'],
  );
  const samples = [...(await samplesAt(prometheus.url)).values()];
  return `all nodes have all ${samples.flat().length} samples of Prometheus's ${samples.length} series; none was sent twice`;
}

async function checkLimit({ nodes }: LocalCluster, { limit }: FloodSize, timestampMs: number): Promise<string[]> {
  const lines: string[] = [];
  for (const node of nodes) {
    const peakBytes = node.process.memory().peakBytes;
    assert(peakBytes < gib, `node ${node.label} took ${peakBytes} bytes`);
    let storedCount = 0;
    // One query over all would need more memory than such a node gives it.
    for (const digits of ['0-3', '4-7', '89ab', 'c-f']) {
      storedCount += await countOf(node, `${floodMetric}{${idLabel}=~"[${digits}].*"}`, timestampMs);
    }
    assert(Math.abs(storedCount - limit) <= limit / 10, `${storedCount} series at a limit of ${limit}`);
    const [{ metric, label, sender } = assert.fail()] = (await limitsOf(node)).growing;
    assert.deepEqual([metric, label, sender?.address], [floodMetric, idLabel, floodAddress]);
    const { problems } = await dataOf<NodeStatusPage>(node, 'status/node');
    const { what } = problems.find((problem) => problem.what.includes(floodMetric)) ?? assert.fail('no problem');
    assert(what.includes(idLabel) && what.includes(floodAddress), what);
    lines.push(
      `node ${node.label}: ${storedCount} series of the flood, at most ${Math.round(peakBytes / mib)} MiB. ${what}`,
    );
  }
  return lines;
}
