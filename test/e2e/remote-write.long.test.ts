// A real Prometheus sends what it scrapes to two nodes, by remote write 2.0 and by 1.0. Both must answer with the samples and exemplars
// that it has itself, and it must not count a single failure.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { dataDifference } from '../support/compare-answers.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { type MatrixEntry, metricKey, PrometheusApi, type QueryData } from '../support/prometheus-api.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';

const prometheus = findPrometheus(3, false);
const scrapedMs = 8000;
const arrivalTimeoutMs = 120_000;

/** A target whose counter has an exemplar, a help and a unit. Another counter has an exemplar without a time. */
async function startTarget(): Promise<{ readonly port: number; close(): void }> {
  let served = 0;
  const server = createServer((_, response) => {
    served++;
    response.setHeader('content-type', 'application/openmetrics-text; version=1.0.0; charset=utf-8');
    response.end(
      [
        '# TYPE order_seconds counter',
        '# UNIT order_seconds seconds',
        '# HELP order_seconds Time spent on orders.',
        `order_seconds_total{shop="ä"} ${served} # {trace_id="${served}"} 1 ${Date.now() / 1000}`,
        '# TYPE visits counter',
        `visits_total ${served} # {span_id="${Math.floor(served / 3)}",note="\\"ä\\""} 0.25`,
        '# EOF\n',
      ].join('\n'),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { port: (server.address() as AddressInfo).port, close: () => server.close() };
}

function configuration(ports: readonly number[], first: string, second: string): string {
  const targets = ports.map((port) => `'127.0.0.1:${port}'`).join(', ');
  return `
global:
  scrape_interval: 1s
  scrape_native_histograms: true
scrape_configs:
  - job_name: scraped
    static_configs:
      - targets: [${targets}]
remote_write:
  - name: first
    url: ${first}/api/v1/write
    send_exemplars: true
    send_native_histograms: true
    queue_config: { batch_send_deadline: 1s }
  - name: second
    url: ${second}/api/v1/write
    protobuf_message: io.prometheus.write.v2.Request
    send_exemplars: true
    send_native_histograms: true
    queue_config: { batch_send_deadline: 1s }
`;
}

/** Counters of a queue that have moved, by their names behind the prefix. */
async function countersOf(url: string, queue: string): Promise<Map<string, number>> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const lines = text.matchAll(/^prometheus_remote_storage_(\w+_total)\{(.*)\} (\S+)$/gm);
  const own = [...lines].filter(([, , labels = '']) => labels.includes(`remote_name="${queue}"`));
  return new Map(
    own.map(([, name = '', , value]): [string, number] => [name, Number(value)]).filter(([, value]) => value > 0),
  );
}

async function exemplarsOf(url: string, startMs: number, endMs: number): Promise<readonly object[]> {
  const query = '{job="scraped"} / order_seconds_total';
  const parameters = new URLSearchParams({ query, start: String(startMs / 1000), end: String(endMs / 1000) });
  const response = await fetch(`${url}/api/v1/query_exemplars?${parameters}`);
  return ((await response.json()) as { data: readonly object[] }).data;
}

type HistogramEntry = Partial<MatrixEntry> & Pick<MatrixEntry, 'metric'> & { readonly histograms?: unknown };

/** Series of floats. */
const dataOf = (result: readonly HistogramEntry[]): QueryData => ({
  resultType: 'matrix',
  result: result.flatMap(({ metric, values }) => (values ? [{ metric, values }] : [])),
});

const histogramsOf = (result: readonly HistogramEntry[]): Map<string, unknown> =>
  new Map(result.flatMap(({ metric, histograms }) => (histograms ? [[metricKey(metric), histograms] as const] : [])));

test(
  'what a real Prometheus sends by 2.0 and by 1.0 is all there, and it counts no failure',
  { skip: prometheus ? false : 'NO PROMETHEUS 3 FOUND: set TIMBALA_TEST_PROMETHEUS' },
  async (t) => {
    assert(prometheus);
    const directory = temporaryDirectory('remote-write');
    t.after(() => removeDirectory(directory));
    const nodes = await Promise.all(
      ['first', 'second'].map((name) => startTimbala({ directory: `${directory}/${name}` })),
    );
    for (const node of nodes) t.after(() => node.kill());
    const target = await startTarget();
    t.after(() => target.close());
    const [first, second] = nodes.map(({ url }) => url) as [string, string];
    const port = await freePort();
    const peer = await startPrometheus({
      directory: `${directory}/prometheus`,
      binary: prometheus.path,
      port,
      config: configuration([port, target.port], first, second),
      extraArguments: ['--enable-feature=exemplar-storage,metadata-wal-records'],
    });
    t.after(() => peer.kill());

    await sleep(scrapedMs);
    const endMs = Date.now();
    const query = `{job="scraped"}[${scrapedMs / 1000}s]`;
    let expected: readonly HistogramEntry[] = [];
    let exemplars: readonly object[] = [];
    const deadlineMs = Date.now() + arrivalTimeoutMs;
    for (const url of [first, second]) {
      for (;;) {
        // Asked anew, because a scrape that began before the end may still be under way.
        expected = await new PrometheusApi(peer.url).raw(query, endMs);
        exemplars = await exemplarsOf(peer.url, endMs - scrapedMs, endMs);
        const actual = await new PrometheusApi(url).raw(query, endMs);
        const difference = dataDifference(dataOf(actual), dataOf(expected), 0);
        const areHistogramsEqual = isDeepStrictEqual(histogramsOf(actual), histogramsOf(expected));
        const found = await exemplarsOf(url, endMs - scrapedMs, endMs);
        if (difference === undefined && areHistogramsEqual && isDeepStrictEqual(found, exemplars)) break;
        const isLate = Date.now() >= deadlineMs;
        if (isLate && difference === undefined && areHistogramsEqual) assert.deepEqual(found, exemplars);
        assert.ok(!isLate, `${url === first ? '1.0' : '2.0'}: ${difference ?? 'histograms differ'}`);
        await sleep(200);
      }
    }
    assert.ok(expected.length > 300, `${expected.length} series`);
    assert.equal(exemplars.length, 2);
    assert.ok(histogramsOf(expected).size > 0, 'Prometheus has native histograms of its own');

    for (const queue of ['first', 'second']) {
      const counters = await countersOf(peer.url, queue);
      assert.ok((counters.get('samples_total') ?? 0) > expected.length, `${queue} has sent samples`);
      assert.ok(counters.has('histograms_total'), `${queue} has sent histograms`);
      assert.ok(counters.has('exemplars_total'), `${queue} has sent exemplars`);
      const bad = [...counters.keys()].filter((name) => /failed|retried|dropped/.test(name));
      assert.deepEqual(bad, [], `${queue}: ${JSON.stringify([...counters])}`);
    }
    const metadata = await fetch(`${second}/api/v1/metadata?metric=order_seconds_total`);
    assert.deepEqual(((await metadata.json()) as { data: unknown }).data, {
      order_seconds_total: [{ type: 'counter', help: 'Time spent on orders.', unit: 'seconds' }],
    });

    await nodes[0]?.kill();
    const restarted = await startTimbala({ directory: `${directory}/first` });
    t.after(() => restarted.kill());
    assert.deepEqual(await exemplarsOf(restarted.url, endMs - scrapedMs, endMs), exemplars, 'after SIGKILL');
  },
);
