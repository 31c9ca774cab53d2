// Pairs with gaps, stale markers and different scrape intervals give the answers of 0.8.0, which always united all their copies.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { postWrite, writeHeaders } from '../fixtures/server/node.ts';
import { release } from '../support/last-release.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { testRandom } from '../support/seeds.ts';
import { sendUntilAccepted } from '../view/targets.ts';
import { copiesOf, scrapedMs } from './pair-scrapes.ts';

const queries = [
  'orders_total',
  'timestamp(orders_total)',
  'rate(orders_total[3m])',
  'count_over_time(orders_total[10m] offset 1m)',
  // The members of a cluster evaluate these, after a census.
  'sum by (zone) (orders_total)',
  'sum by (pod) (sum_over_time(orders_total[2m]))',
];

async function compare(url: string, releaseUrl: string, startMs: number): Promise<void> {
  const random = testRandom(2);
  const ours = new PrometheusApi(url);
  const theirs = new PrometheusApi(releaseUrl);
  const expectSame = async (path: string, form: Readonly<Record<string, string>>): Promise<void> => {
    const [answer, expected] = await Promise.all([ours.call(path, form), theirs.call(path, form)]);
    assert.ok(expected.data, expected.error);
    assert.deepEqual(answer.data, expected.data, JSON.stringify(form));
  };
  for (let round = 0; round < 8; round++) {
    const endMs = startMs + random.below(scrapedMs + 5 * minuteMs);
    const range = { start: String((endMs - random.below(40 * minuteMs)) / secondMs), end: String(endMs / secondMs) };
    for (const query of [...queries, 'orders_total[12m]']) await expectSame('query', { query, time: range.end });
    for (const query of queries) await expectSame('query_range', { query, ...range, step: '47' });
  }
  await expectSame('series', { 'match[]': 'orders_total' });
}

for (const nodesCount of [1, 5]) {
  test(`seeded pairs give the answers of 0.8.0 on ${nodesCount} nodes, from the head and the disk`, async (t) => {
    const directory = temporaryDirectory('pairs');
    // That release has no --allow-anonymous, and lets everybody flush.
    const environment = { TIMBALA_ALLOW_ANONYMOUS: '' };
    const before = await ServerProcess.start(
      await timbalaLaunch({ directory: join(directory, 'release'), environment }, release('0.8.0')),
    );
    const started: { kill(): Promise<unknown> }[] = [before];
    t.after(() => Promise.all(started.map((each) => each.kill())).then(() => removeDirectory(directory)));
    const ours =
      nodesCount === 1
        ? await ServerProcess.start(await timbalaLaunch({ directory }))
        : await LocalCluster.start({ directory, nodesCount });
    started.push(ours);
    const urls = ours instanceof LocalCluster ? ours.nodes.map(({ url }) => url) : [ours.url];
    const [url = ''] = urls;

    const random = testRandom();
    const startMs = Date.now() - scrapedMs - 15 * minuteMs;
    const series = Array.from({ length: 120 }, (_, pod) =>
      copiesOf(random, startMs).map((copy, server) => ({
        ...copy,
        labels: [
          '__name__',
          'orders_total',
          '__replica__',
          `server-${server}`,
          'pod',
          `pod-${pod}`,
          'zone',
          `zone-${pod % 7}`,
        ],
      })),
    ).flat();
    const body = wrapSnappy(encodeWriteRequest(series));
    for (const each of [url, before.url]) await sendUntilAccepted(() => postWrite(each, body, writeHeaders));

    await compare(url, before.url, startMs);
    for (const each of [...urls, before.url]) assert.ok((await fetch(`${each}/internal/flush`, { method: 'POST' })).ok);
    await compare(urls.at(-1) ?? '', before.url, startMs);
  });
}
