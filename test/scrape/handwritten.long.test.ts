// Exporters and a discovery with hand-written HTTP, and addresses with mistakes, beside a real Prometheus.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TargetsPage } from '../../src/api/index.ts';
import { handwrittenResponses } from './handwritten-responses.ts';
import { dataAt, eventually, startBoth, withoutPrometheus as skip } from './support.ts';

const responses = Object.entries(handwrittenResponses);

/** By job and instance: 1021 if it is up with its sample, and 0 if it is down. */
async function outcomesAt(url: string): Promise<Record<string, string>> {
  type Found = { result: { metric: Record<string, string>; value: [number, string] }[] };
  const query = '1000 * up{job!="timbala"} + (temperature or 0 * up)';
  const { result } = await dataAt<Found>(url, `query?${new URLSearchParams({ query })}`);
  return Object.fromEntries(result.map(({ metric, value }) => [`${metric['job']} ${metric['instance']}`, value[1]]));
}

test('the same targets are up as in Prometheus, and the server of the node stays strict', { skip }, async (t) => {
  const exporter = createServer({ noDelay: true }, (socket) =>
    socket
      .on('error', () => {})
      .once('data', async (request) => {
        if (request.includes('GET /list'))
          return void socket.end(`HTTP/1.0 200 OK\nContent-Type: application/json\n\n[{"targets": ["${good}"]}]`);
        const [, index = 0, cut = ''] = /^GET \/(\d+)(?:\/(\d+))?/.exec(String(request)) ?? [];
        const response = responses[Number(index)]?.[1] ?? '';
        socket.write(response.slice(0, Number(cut)), 'latin1');
        if (cut) await sleep(20);
        socket.end(response.slice(Number(cut)), 'latin1');
      }),
  ).listen(0, '127.0.0.1');
  t.after(() => exporter.close());
  await once(exporter, 'listening');
  const { port } = exporter.address() as AddressInfo;
  const good: string = `127.0.0.1:${port}`;
  const jobOf = (name: string, path: string, targets = [good]) => ({
    job_name: name,
    metrics_path: path,
    static_configs: [{ targets }],
  });
  const mistyped = [
    `${good}, ${good}`,
    `${good} `,
    '127.0.0.1:91000',
    '127.0.0.1:${PORT}',
    `::1:${port}`,
    '127.0.0.1:0',
  ];
  const headLength = handwrittenResponses['correct']?.indexOf('temperature') ?? 0;
  const jobs = [
    ...responses.map(([name], index) => jobOf(name, `/${index}`)),
    ...[2, headLength - 3, headLength - 2, headLength - 1, headLength].map((cut) =>
      jobOf(`cut at ${cut}`, `/0/${cut}`),
    ),
    { ...jobOf('scheme', '/0'), relabel_configs: [{ target_label: '__scheme__', replacement: 'htp' }] },
    { ...jobOf('listed by hand', '/0', []), http_sd_configs: [{ url: `http://${good}/list` }] },
    jobOf('mistyped', '/0', mistyped),
  ];
  const { ours, theirs } = await startBoth(t, { global: { scrape_interval: '3s' }, scrape_configs: jobs });
  await eventually(async () => {
    const expected = await outcomesAt(theirs);
    assert.equal(Object.keys(expected).length, jobs.length - 1 + mistyped.length);
    assert.equal(expected[`all lines end with LF ${good}`], '1021');
    assert.deepEqual(await outcomesAt(ours), expected);
  });
  const { activeTargets } = await dataAt<TargetsPage>(ours, 'targets?scrapePool=mistyped');
  for (const { lastError } of activeTargets) assert.match(lastError, /^__address__ is ".*"; expected one HOST:PORT/);

  const socket = connect(Number(new URL(ours).port), '127.0.0.1').end('GET /-/healthy HTTP/1.1\nHost: localhost\n\n');
  assert.match(await text(socket), /^HTTP\/1.1 400 /);
});
