// `timbala compare --prometheus` against a real Prometheus and a real VictoriaMetrics. Each test gives a new node their history with one
// change. Requests to Prometheus pass a stand-in, which notes them, and can change or refuse them. test/history/ has Thanos.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, beforeEach, suite, test, type TestContext } from 'node:test';
import { dayMs, hourMs, minuteMs, timeText } from '../../src/base/index.ts';
import { compareWithPrometheus } from '../../src/cli/compare-prometheus.ts';
import { staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { NodeDisk, SystemClock } from '../../src/node/index.ts';
import { timbala, write } from '../backups/support.ts';
import { floatChunk, putBlock, type TestSample } from '../fixtures/import/sources.ts';
import { newKeyFile, startTestNode, until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { ServerProcess } from '../support/processes.ts';
import { findPrometheus, findProgram, startPrometheus, victoriaMetricsLaunch } from '../support/servers.ts';

interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly samples: readonly TestSample[];
}

const prometheus = findPrometheus(2);
const victoria = findProgram('victoria-metrics');
const scratch = new Scratch();
const endMs = Math.floor(Date.now() / dayMs) * dayMs - dayMs;
const startMs = endMs - 3 * dayMs;

const seriesOf = (name: string, instance: string, valueAt: (i: number) => number): Series => ({
  labels: { __name__: name, instance, job: 'shop' },
  samples: Array.from({ length: (endMs - startMs) / (2 * minuteMs) }, (_, i) => [
    startMs + 2 * minuteMs * i + 1234,
    valueAt(i),
  ]),
});
const instances = ['web-1', 'web-2', 'web-3'];
/** Sorted by labels, as a block needs them. */
const history = [
  ...instances.map((instance, n) => seriesOf('latency', instance, (i) => (n === 0 && i % 2 === 0 ? NaN : i % 7))),
  ...instances.map((instance, n) => seriesOf('orders_total', instance, (i) => 1e8 + i * (n + 1))),
  ...instances.map((instance) => seriesOf('up', instance, () => 1)),
];
const rules = [
  { record: 'job:orders:rate10m', expr: 'sum by (job) (rate(orders_total[10m]))' },
  { alert: 'Down', expr: 'up == 0' },
];

const writeAll = (url: string, all: readonly Series[]): Promise<void> =>
  write(
    url,
    ...all.map(({ labels, samples }) => ({
      labels: Object.entries(labels).sort().flat(),
      timestampsMs: samples.map(([timeMs]) => timeMs),
      values: Float64Array.from(samples, ([, value]) => value),
    })),
  );
const labelled = (all: readonly Series[], more: object): Series[] =>
  all.map((each) => ({ ...each, labels: { ...each.labels, ...more } }));
const mapped = (all: readonly Series[], change: (sample: TestSample, series: Series) => TestSample[]): Series[] =>
  all.map((each) => ({ ...each, samples: each.samples.flatMap((sample) => change(sample, each)) }));

const without = (all: readonly Series[], name: string, instance: string): Series[] =>
  all.filter(({ labels }) => labels['__name__'] !== name || labels['instance'] !== instance);
const equal = /^Equal: every series of 3 metrics, /m;

/** Runs the command in this process, where it need not wait for new samples. Returns what it has printed, and its error. */
async function compareHere(
  foreignAddress: string,
  httpAddress: string,
  isLive: boolean,
  signal = new AbortController().signal,
): Promise<string> {
  const system = new SystemClock();
  const clock = Object.assign(new SystemClock(), {
    setTimer: (_: number, wake: () => void) => system.setTimer(0, wake),
  });
  const command = {
    foreignAddress,
    httpAddress,
    isLive,
    startMs,
    endMs,
    matchers: [],
    selector: undefined,
    namesAll: false,
  };
  let page = '';
  const print = (line: string): void => void (page += line);
  const ports = { clock, signal, isTerminal: false, print, tell: print };
  await compareWithPrometheus({ action: 'compare-prometheus', ...command }, ports).catch((error: Error) =>
    print(error.message),
  );
  return page;
}

async function nodeWith(t: TestContext, all: readonly Series[], given = {}): Promise<string> {
  const { node, url } = await startTestNode(undefined, given);
  t.after(() => node.close());
  await node.ready;
  await writeAll(url, all);
  return url;
}

suite('against Prometheus', { skip: !prometheus && 'SKIPPED, NOT PROVED: no prometheus' }, () => {
  let server: ServerProcess;
  let address = '';
  let seen: IncomingHttpHeaders[] = [];
  /** Returns the body, or the status of a failure. */
  let changeResponse = (_request: string, body: string): string | number => body;
  const standIn = createServer((request, response) => {
    seen.push(request.headers);
    void text(request).then(async (form) => {
      const posted = form && { method: 'POST', body: new URLSearchParams(form) };
      const answer = await fetch(server.url + request.url, { ...posted });
      const body = changeResponse(decodeURIComponent(`${request.url} ${form}`), await answer.text());
      return typeof body === 'number' ? response.writeHead(body).end() : response.writeHead(answer.status).end(body);
    });
  });
  const compare = (url: string, status: number, ...flags: string[]) =>
    timbala(['compare', `--prometheus=${address}`, url, ...flags], status);

  before(async () => {
    const directory = join(scratch.directory, 'prometheus');
    mkdirSync(join(directory, 'data'), { recursive: true });
    const series = history.map(({ labels, samples }) => [labels, floatChunk(samples)] as const);
    putBlock(new NodeDisk(join(directory, 'data')), {
      startMs,
      endMs,
      series,
      meta: { version: 1, compaction: { level: 1 } },
    });
    const config = {
      global: { evaluation_interval: '1s', external_labels: { cluster: 'eu', replica: 'a' } },
      rule_files: [scratch.write('rules.yml', { groups: [{ name: 'shop', rules }] })],
    };
    server = await startPrometheus({ binary: prometheus?.path ?? '', directory, config: JSON.stringify(config) });
    await once(standIn.listen(0, '127.0.0.1'), 'listening');
    address = `127.0.0.1:${(standIn.address() as AddressInfo).port}`;
  });
  beforeEach(() => {
    seen = [];
    changeResponse = (_, body) => body;
  });
  after(() => Promise.all([server.kill(), standIn.close()]));

  test("the same history is equal beside another site, and Prometheus sees none of Timbala's credentials", async (t) => {
    const keyFile = newKeyFile();
    const url = await nodeWith(t, [...labelled(history, { cluster: 'eu' }), ...labelled(history, { cluster: 'us' })], {
      'key-file': keyFile,
      'allow-anonymous': 'write',
    });
    assert.match(
      await compare(url, 0, `--key-file=${keyFile}`),
      /^Equal: every series of 3 metrics, .*\nNot asked: time before/m,
    );
    const token = (
      await timbala(['token', 'create', 'reader', '--role=read', `--key-file=${keyFile}`, `--http-addr=${url}`])
    ).trim();
    const environment = { TIMBALA_TOKEN: token, TIMBALA_KEY_FILE: keyFile };
    await timbala(['compare', `--prometheus=${address}?tenant=shop`, url], 0, environment);
    assert.deepEqual(new Set(seen.map(({ authorization }) => authorization)), new Set([undefined]));
    assert.equal(seen.at(-1)?.['x-scope-orgid'], 'shop');
  });

  test("a tenant's own token is enough", async (t) => {
    const keyFile = newKeyFile();
    const url = await nodeWith(t, [], { 'key-file': keyFile, 'allow-anonymous': 'write' });
    const asOperator = [`--key-file=${keyFile}`, `--http-addr=${url}`];
    const token = (
      await timbala(['token', 'create', 'shop', '--role=import,read', '--tenant=shop', ...asOperator])
    ).trim();
    const asTenant = { TIMBALA_TOKEN: token };
    await timbala(['import', join(scratch.directory, 'prometheus', 'data'), `--http-addr=${url}`], 0, asTenant);
    assert.match(await timbala(['compare', `--prometheus=${address}`, url], 0, asTenant), equal);
  });

  test('one lost sample is named, at either end of an hour or of the range', async (t) => {
    const lostMs = {
      latency: startMs + 1234,
      orders_total: startMs + 30 * hourMs + 1234,
      up: endMs - 2 * minuteMs + 1234,
    };
    const lostOf = new Map(Object.entries(lostMs));
    const kept = mapped(history, (sample, { labels }) =>
      sample[0] === lostOf.get(labels['__name__'] ?? '') ? [] : [sample],
    );
    const url = await nodeWith(t, kept);
    const page = await compare(url, 1, `--start=${lostMs.latency}`, `--end=${lostMs.up}`);
    for (const [name, timeMs] of lostOf)
      assert.match(page, RegExp(`^${name}, ${timeText(timeMs)}: Timbala lacks this sample`, 'm'));
    assert.match(page, /^Different: 3 of 3 metrics/m);
    const inner = await compare(url, 1, `--start=${lostMs.latency + 1}`, `--end=${lostMs.up - 1}`);
    assert.match(inner, /^Different: 1 of 3 metrics/m);
    assert.doesNotMatch(inner, /Only the newest/);
    assert.match(await compare(url, 0, '--match=up', `--end=${lostMs.up - 1}`), /^Equal: .* 1 metric in up,/m);
  });

  test('a lost series is named, and another site does not hide that', async (t) => {
    const kept = labelled(without(history, 'up', 'web-2'), { cluster: 'eu' });
    const page = await compare(await nodeWith(t, [...kept, ...labelled(history, { cluster: 'us' })]), 1);
    assert.match(page, /^up, .*: Timbala lacks the series .*instance="web-2"/m);
  });

  test('a changed value is named, beside NaN and in the eighth digit', async (t) => {
    const changed = mapped(history, ([timeMs, value], { labels }) => {
      const isChanged = labels['instance'] === 'web-1' && timeMs === startMs + 2 * minuteMs + 1234;
      return [[timeMs, isChanged && labels['__name__'] !== 'up' ? value + 1 : value]];
    });
    const page = await compare(await nodeWith(t, changed), 1);
    assert.match(page, /^latency, .* is 1, but 2 in Timbala\norders_total, .* is 100000001, but 100000002 in Timbala/m);
  });

  test("a pair's servers may each supply a part, and have further series", async (t) => {
    const halves = ['a', 'b'].flatMap((name, half) =>
      labelled(
        mapped(history, (sample) => (Math.floor(sample[0] / (14 * minuteMs)) % 2 === half ? [sample] : [])),
        { __replica__: name },
      ),
    );
    assert.match(await compare(await nodeWith(t, [...halves, seriesOf('latency', 'only-here', () => 1)]), 0), equal);
  });

  test('series that a label or an unknown replica label has doubled are named, even for one day', async (t) => {
    const oneDay = mapped(history, (sample) => (sample[0] < startMs + dayMs ? [sample] : []));
    const url = await nodeWith(t, [...history, ...labelled(oneDay, { site: 'north' })]);
    assert.match(await compare(url, 1), /^up, .*site="north".* sums count it twice[^]*^Different: 3 of 3/m);
    await compare(url, 0, '--match={site=""}');
    const pair = ['a', 'b'].flatMap((replica) => labelled(history, { replica }));
    assert.match(await compare(await nodeWith(t, pair), 1), /^up, .*replica="a".*replica="b".* sums count it twice/m);
    assert.match(await compare(await nodeWith(t, pair, { 'replica-labels': 'replica' }), 0), equal);
  });

  test('two servers in one series are a difference, and a shorter interval is none', async (t) => {
    const twice = (laterMs: number) =>
      mapped(history, ([timeMs, value]) => [
        [timeMs, value],
        [timeMs + laterMs, value],
      ]);
    assert.match(await compare(await nodeWith(t, twice(20_000)), 1), /^up, .*: two servers have written/m);
    assert.match(await compare(await nodeWith(t, twice(minuteMs)), 0), equal);
  });

  test('samples that are newer than the import get their advice', async (t) => {
    const url = await nodeWith(
      t,
      mapped(history, (sample) => (sample[0] < endMs - 3 * hourMs ? [sample] : [])),
    );
    assert.match(
      await compare(url, 1, `--end=${endMs}`),
      /^The newest hour: Different: 3 of 3[^]*^Only the newest hours differ/m,
    );
  });

  test('only the default range keeps within the retention', async (t) => {
    const kept = mapped(history, (sample) => (sample[0] > Date.now() - 3 * dayMs + hourMs / 2 ? [sample] : []));
    const url = await nodeWith(t, kept, { retention: '3d' });
    assert.match(await compare(url, 0), equal);
    assert.match(await compare(url, 1, `--start=${startMs}`), /begins before Timbala's --retention of 3 days/);
  });

  test('a query that is too large is divided, and still finds a difference', async (t) => {
    const pointsMax = 20;
    changeResponse = (request, body) =>
      request.includes('query=') && body.split('],[').length > pointsMax ? 422 : body;
    const url = await nodeWith(t, without(history, 'up', 'web-3'));
    const range = [`--start=${endMs - dayMs}`, `--end=${endMs}`];
    assert.match(await compare(url, 1, ...range), /^up, .*lacks the series .*web-3[^]*^Different: 1 of 3/m);
    await writeAll(url, history);
    assert.match(await compare(url, 0, ...range, '--match={__name__!="latency"}'), /^Equal/m);
  });

  test('a refusal, a warning and a partial result are no proof, and three failures in a row end the run', async (t) => {
    const url = await nodeWith(t, history);
    for (const fault of [422, '{"warnings":["a store is away"],', '{"isPartial":true,']) {
      changeResponse = (request, body) => {
        if (!request.includes('latency')) return body;
        return typeof fault === 'number' ? fault : body.replace('{', fault);
      };
      const page = await compareHere(address, url, false);
      assert.match(
        page,
        /^latency, .*: not compared: [^]*^Not fully compared: no difference in 2 metrics[^]*COMPARE_INCOMPLETE/m,
      );
    }
    let failedCount = 0;
    changeResponse = (request, body) => {
      if (failedCount > 0 || request.includes('latency')) failedCount++;
      return failedCount > 0 ? 502 : body;
    };
    assert.match(await compareHere(address, url, false), /ended early, because three requests in a row have failed/);
    assert.equal(failedCount, 3);
  });

  test('an interruption prints the finished range', async (t) => {
    const interruption = new AbortController();
    changeResponse = (request, body) => {
      if (request.includes(`start=${startMs / 1000}`)) interruption.abort();
      return body;
    };
    const page = await compareHere(address, await nodeWith(t, history), false, interruption.signal);
    assert.match(
      page,
      RegExp(`it was interrupted.\nTo go on, pass --end=${timeText(startMs + dayMs)}[^]*COMPARE_INCOMPLETE`),
    );
  });

  test('a range without samples, a backup and wrong flags each get their advice', async (t) => {
    const url = await nodeWith(t, history);
    assert.match(
      await compare(url, 1, '--start=2020-01-01', '--end=2020-01-03'),
      /^Not compared: the server has no samples/,
    );
    assert.match(await compare('/mnt/backups', 2), /both sides must be HOST:PORT/);
    assert.match(await compare(url, 2, '--match=rate(up[5m])'), /--match: /);
    assert.match(await timbala(['compare', server.url, url], 1), /run timbala compare --prometheus=URL NODE/);
  });

  test('--live names a series without new samples and a missing rule, but not a pending alert', async (t) => {
    const nowMs = Date.now();
    const recent = (labels: Series['labels'], fromMs: number, toMs: number): Series => ({
      labels,
      samples: Array.from({ length: (toMs - fromMs) / 10_000 }, (_, i) => [nowMs + fromMs + 10_000 * i, 1]),
    });
    const up = { __name__: 'up', job: 'shop' };
    const alert = { __name__: 'ALERTS', alertname: 'Full' };
    // The samples reach into the future, so that a slow machine still finds them in the last two minutes.
    const going = (labels: Series['labels']) => recent(labels, -3 * minuteMs, 5 * minuteMs);
    const ended = (instance: string) => recent({ ...up, instance }, -5 * minuteMs, -3 * minuteMs);
    const [first, second] = ['web-1', 'web-2'].map((instance) => going({ ...up, instance })) as [Series, Series];
    await writeAll(server.url, [ended('gone'), first, second, going({ ...alert, alertstate: 'firing' })]);
    const ruleFiles = [
      scratch.write('one-rule.yml', { groups: [{ name: 'moved', interval: '1s', rules: rules.slice(0, 1) }] }),
    ];
    const url = await nodeWith(t, [first, ended('web-2'), going({ ...alert, alertstate: 'pending' })], {
      'config-file': scratch.write('timbala.yml', { rule_files: ruleFiles }),
    });
    for (const side of [server.url, url]) {
      const listed = async () => JSON.stringify(await new PrometheusApi(side).get('rules', {}));
      await until(async () => /^(?!.*"unknown").*"health":"ok"/.test(await listed()), 'the rules are healthy');
    }
    const page = await compareHere(address, url, true);
    assert.match(
      page,
      /^up: Timbala gets no samples of .*web-2[^ ]* job="shop"\}\nThe alerting rule Down: Timbala has not loaded it\n/m,
    );
    assert.match(page, /^Different: 1 rule and 1 of \d metrics/m);
    await writeAll(url, [second]);
    changeResponse = (request, body) =>
      request.includes('/rules') ? body.replace(/("name":"Down".*?"health":)"ok"/, '$1"err"') : body;
    assert.match(
      await compareHere(address, url, true),
      /^Equal: new samples in every series of \d metrics, and 1 healthy rule/m,
    );
  });
});

test(
  'against VictoriaMetrics, with stale markers, and without up',
  { skip: !victoria && 'SKIPPED, NOT PROVED: victoria-metrics is not on the PATH' },
  async (t) => {
    const server = await ServerProcess.start(
      await victoriaMetricsLaunch({ binary: victoria ?? '', directory: join(scratch.directory, 'victoria') }),
    );
    t.after(() => server.kill());
    const pushed = [...history.slice(0, 6), seriesOf('ratio', 'web-1', (i) => Math.sin(i) / 3)];
    const stale = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer);
    const marker = {
      labels: Object.entries(history[0]?.labels ?? {}).flat(),
      timestampsMs: [endMs - 500],
      values: stale,
    };
    await writeAll(server.url, pushed);
    await write(server.url, marker);
    await fetch(`${server.url}/internal/force_flush`, { method: 'POST' });
    const compare = async (all: readonly Series[], status: number) => {
      const url = await nodeWith(t, all);
      await write(url, marker);
      return timbala(['compare', `--prometheus=${server.url}/prometheus`, url], status);
    };
    assert.match(await compare(pushed, 0), equal);
    assert.match(
      await compare(without(pushed, 'orders_total', 'web-2'), 1),
      /^orders_total, .*lacks the series .*web-2/m,
    );
  },
);
