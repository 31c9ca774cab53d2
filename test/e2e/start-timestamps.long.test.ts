// A real Prometheus that stores start timestamps sends them by remote write 2.0. Queries that ask for them get the same from both, also
// where a counter began anew above its old value; others see nothing of it.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';

const prometheus = findPrometheus(3, false);
const scrapedMs = 9000;
const arrivalTimeoutMs = 120_000;

/** A counter that begins anew every third time, each time higher than it was before. */
async function startTarget(): Promise<{ readonly port: number; close(): void }> {
  let served = 0;
  let createdMs = 0;
  const server = createServer((_, response) => {
    if (served++ % 3 === 0) createdMs = Date.now() - 100;
    response.setHeader('content-type', 'application/openmetrics-text; version=1.0.0; charset=utf-8');
    const lines = [
      '# TYPE orders counter',
      `orders_total ${100 * served}`,
      `orders_created ${createdMs / 1000}`,
      // One that contradicts itself, which is told.
      '# TYPE odd counter',
      `odd_total ${served}`,
      `odd_created ${Date.now() / 1000 - 100 + served}`,
      '# TYPE heat gauge',
      'heat 1',
      '# EOF\n',
    ];
    response.end(lines.join('\n'));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { port: (server.address() as AddressInfo).port, close: () => server.close() };
}

const configuration = (targetPort: number, receiver: string): string => `
global:
  scrape_interval: 1s
scrape_configs:
  - job_name: scraped
    static_configs:
      - targets: ['127.0.0.1:${targetPort}']
remote_write:
  - url: ${receiver}/api/v1/write
    protobuf_message: io.prometheus.write.v2.Request
    queue_config: { batch_send_deadline: 1s }
`;

async function ask(url: string, path: string, form: Record<string, string>, uses: string): Promise<unknown> {
  const headers = uses === '' ? {} : { 'x-prometheus-use-start-timestamps': uses };
  const response = await fetch(`${url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(form), headers });
  return response.json();
}

test(
  'start timestamps that a real Prometheus sends come back in queries, as from itself',
  { skip: prometheus ? false : 'NO PROMETHEUS 3 FOUND: set TIMBALA_TEST_PROMETHEUS' },
  async (t) => {
    assert(prometheus);
    const directory = temporaryDirectory('start-timestamps');
    t.after(() => removeDirectory(directory));
    const node = await startTimbala({ directory: `${directory}/node` });
    t.after(() => node.kill());
    const target = await startTarget();
    t.after(() => target.close());
    const peer = await startPrometheus({
      directory: `${directory}/prometheus`,
      binary: prometheus.path,
      port: await freePort(),
      config: configuration(target.port, node.url),
      extraArguments: ['--enable-feature=st-storage,promql-experimental-functions'],
    });
    t.after(() => peer.kill());

    await sleep(scrapedMs);
    const endMs = Date.now();
    const instant = (query: string): Record<string, string> => ({ query, time: String(endMs / 1000) });
    const deadlineMs = Date.now() + arrivalTimeoutMs;
    const raw = instant('{job="scraped"}[1m]');
    const expected = await ask(peer.url, 'query', raw, '');
    while (JSON.stringify(await ask(node.url, 'query', raw, '')) !== JSON.stringify(expected)) {
      assert.ok(Date.now() < deadlineMs, 'all samples arrive, and no series but those that were sent');
      await sleep(200);
    }

    const range = { start: String((endMs - 6000) / 1000), end: String(endMs / 1000), step: '1' };
    const queries = [
      'rate(orders_total[4s])',
      'irate(orders_total[4s])',
      'increase(orders_total[1m])',
      'rate(odd_total[5s])',
    ];
    for (const query of [...queries, 'resets(orders_total[1m])', 'start_timestamp({job="scraped"})']) {
      for (const uses of ['true', 'false']) {
        const [own, theirs] = await Promise.all(
          [node, peer].map(async ({ url }) => [
            await ask(url, 'query', instant(query), uses),
            await ask(url, 'query_range', { query, ...range }, uses),
          ]),
        );
        assert.deepEqual(own, theirs, `${query}, ${uses}`);
      }
    }
    const told = await ask(node.url, 'query_range', { query: 'rate(odd_total[5s])', ...range }, 'true');
    assert.match(
      JSON.stringify(told),
      /overlaps with previous sample timestamp for metric .*odd_total.* \(\d+ occurrences\) \(1:6\)/,
    );
    const resets = (uses: string): Promise<unknown> =>
      ask(node.url, 'query', instant('resets(orders_total[1m]) > 0'), uses);
    assert.match(JSON.stringify(await resets('1')), /"value"/, 'the counter has begun anew');
    assert.doesNotMatch(JSON.stringify(await resets('')), /"value"/, 'which no query sees that did not ask');
    assert.match(JSON.stringify(await resets('yes')), /error parsing X-Prometheus-Use-Start-Timestamps header/);
  },
);
