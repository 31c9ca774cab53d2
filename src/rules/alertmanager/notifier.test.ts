import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../../sim/random.ts';
import { filesOf } from '../../../sim/scrape/written.ts';
import { SimWorld } from '../../../sim/world.ts';
import { ConfigFile } from '../../documents/yaml/index.ts';
import { Labels } from '../../model/index.ts';
import { NodeHashes } from '../../node/index.ts';
import { type DnsAddress, type HttpClient, sleep, type StreamingClient } from '../../ports/index.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import type { AlertNotice } from '../contracts.ts';
import { alertingAt } from '../settings/index.ts';
import { Notifier } from './notifier.ts';

const files = { ...filesOf(), readText: (path: string) => `text of ${path}\n`, findFiles: () => [] };
const settingsOf = (alerting: object) =>
  alertingAt(new ConfigFile(JSON.stringify({ alerting }), 'p.yml', 'CONFIG_FILE'), 'p.yml', {
    ...files,
    checkTls() {},
  });
const at = (...targets: string[]): object => ({ static_configs: [{ targets }] });

const noticeWith = (labels: Record<string, string>): AlertNotice => ({
  labels: Labels.of(labels),
  annotations: [],
  startsAtMs: 0,
  endsAtMs: 1,
  generatorUrl: '',
});

/** Each Alertmanager answers with its port as the status, after a second. */
function site(alerting: object, terms: { alertsMax?: number } = {}) {
  const world = new SimWorld(1);
  const posts: { url: string; headers: unknown; labels: unknown[] }[] = [];
  const dns: { addresses?: DnsAddress[] } = {};
  /** By the host of an `http_sd_configs`. Others never respond. */
  const lists = new Map<string, string[]>();
  const client: HttpClient & StreamingClient = {
    async get({ hostname }, _options, _signal, listener) {
      while (!lists.has(hostname)) await sleep(world.clock, 1000);
      listener.onHead(200, () => '');
      listener.onData(Buffer.from(JSON.stringify([{ targets: lists.get(hostname) }])));
    },
    async post(url, _type, body, _timeoutMs, options) {
      posts.push({
        url,
        headers: options?.headers,
        labels: (JSON.parse(String(body)) as { labels: unknown }[]).map(({ labels }) => labels),
      });
      await new Promise<void>((resolve) => void world.schedule(1000, resolve));
      return { status: Number(new URL(url).port), headers: {}, body: '' };
    },
    lookUp: async () => dns.addresses ?? Promise.reject(new Error('no answer')),
  };
  const notifier = new Notifier({
    clock: world.clock,
    log: new TestLog(),
    client,
    hashes: new NodeHashes(),
    random: new SimRandom(1),
    files,
    userAgent: 'test',
    memoryBytes: 1e6,
    ...terms,
  });
  notifier.configure(settingsOf(alerting));
  const pass = (ms: number): Promise<boolean> => world.runSettledUntil(() => false, ms);
  const notify = async (...all: Record<string, string>[]): Promise<string> => {
    const notices = all.map(noticeWith);
    return (await Promise.all([notifier.notify(notices, 5000), pass(60_000)]))[0];
  };
  return { notifier, posts, dns, lists, notify, pass };
}

test('every Alertmanager gets every alert, and one that takes them is enough', async () => {
  const secured = {
    path_prefix: 'am/',
    authorization: { credentials_file: 'token' },
    http_headers: { 'X-Scope': { values: ['a', 'b'] } },
  };
  const { notify, posts } = site({ alertmanagers: [at('a:503'), { ...at('b:200'), ...secured }] });
  assert.equal(await notify({ a: '1' }), 'taken');
  assert.deepEqual(posts, [
    { url: 'http://a:503/api/v2/alerts', headers: { 'user-agent': 'test' }, labels: [{ a: '1' }] },
    {
      url: 'http://b:200/am/api/v2/alerts',
      headers: { 'user-agent': 'test', authorization: 'Bearer text of token', 'x-scope': 'a, b' },
      labels: [{ a: '1' }],
    },
  ]);
  const others = [[at('a:503', 'b:302')], [at('a:400')], []].map((alertmanagers) =>
    site({ alertmanagers }).notify({ a: '1' }),
  );
  assert.deepEqual(await Promise.all(others), ['failed', 'taken', 'nowhere']);
});

test('alerts go 256 at a time, and a full queue drops the oldest', async () => {
  const { notifier, notify, posts } = site({ alertmanagers: [at('a:200')] });
  assert.equal(await notify(...Array.from({ length: 10_300 }, (_, index) => ({ n: String(index) }))), 'failed');
  assert.deepEqual([posts[0]?.labels.length, posts[1]?.labels[0]], [256, { n: '300' }]);
  assert.deepEqual(notifier.queues[0]?.counts, { sent: 10_256, failed: 0, dropped: 44 });
});

test('a flood of alerts neither pushes out nor holds up those of another tenant or another rule', async () => {
  const { notifier, posts, pass } = site({ alertmanagers: [at('a:200')] });
  const send = (tenant: string, alertname: string, count: number): Promise<string> =>
    notifier.notify(
      Array.from({ length: count }, (_, n) => noticeWith({ alertname, n: String(n) })),
      5000,
      tenant,
    );
  const sent = [
    send('shop', 'Flood', 300),
    send('search', 'Old', 1),
    send('shop', 'Small', 1),
    send('shop', 'Flood', 30_000),
  ];
  await pass(60_000);
  assert.deepEqual((await Promise.all(sent)).slice(1), ['taken', 'taken', 'failed']);
  // The flood has had the first request.
  assert.deepEqual(posts[2]?.labels, [{ alertname: 'Old', n: '0' }]);
});

test('a request with large alerts has few of them', async () => {
  const { notifier, posts, pass } = site({ alertmanagers: [at('a:200')] });
  const annotations = [['text', 'x'.repeat(600_000)] as const];
  void notifier.notify(
    [1, 2, 3].map((n) => ({ ...noticeWith({ n: String(n) }), annotations })),
    5000,
  );
  await pass(60_000);
  assert.deepEqual(
    posts.map(({ labels }) => labels.length),
    [2, 1],
  );
});

test('addresses follow DNS, and stay if it fails', async () => {
  const { notifier, dns, notify, pass } = site({
    alertmanagers: [{ dns_sd_configs: [{ names: ['am'], type: 'AAAA', port: 200 }] }],
  });
  assert.equal(await notify({ a: '1' }), 'failed');
  dns.addresses = [{ host: '::1' }];
  await pass(31_000);
  delete dns.addresses;
  await pass(31_000);
  assert.deepEqual(
    [await notify({ a: '1' }), notifier.queues.map(({ url }) => url)],
    ['taken', ['http://[::1]:200/api/v2/alerts']],
  );
});

const listedAt = (host: string): object => ({ http_sd_configs: [{ url: `http://${host}` }] });
const hostsOf = (posts: readonly { url: string }[]): string[] => posts.map(({ url }) => new URL(url).hostname);

test('an Alertmanager that is known gets alerts at once, while another discovery hangs', async () => {
  const { notifier, posts } = site({ alertmanagers: [{ ...at('a:200'), ...listedAt('silent') }, listedAt('silent')] });
  void notifier.notify([noticeWith({ a: '1' })], 5000);
  assert.deepEqual(hostsOf(posts), ['a']);
});

test('alerts wait for the first Alertmanager, within the bounds of a queue', async () => {
  const { notifier, posts, lists, pass } = site({ alertmanagers: [listedAt('list')] }, { alertsMax: 2 });
  const send = (n: string): Promise<string> => notifier.notify([noticeWith({ n })], 30_000);
  void send('too old');
  await pass(61_000);
  const sent = ['surplus', 'first', 'second'].map(send);
  await pass(5000);
  lists.set('list', ['a:200', 'with/a/path']);
  await pass(5000);
  assert.deepEqual(await Promise.all(sent), ['failed', 'taken', 'taken']);
  assert.deepEqual(
    posts.flatMap(({ labels }) => labels),
    [{ n: 'first' }, { n: 'second' }],
  );
});

test('a reload keeps the last addresses, with their own password, until the new list has come', async () => {
  const { notifier, posts, lists, notify, pass } = site({
    alertmanagers: [{ ...listedAt('old'), bearer_token: 'old' }],
  });
  lists.set('old', ['a:200']);
  await pass(2000);
  notifier.configure(settingsOf({ alertmanagers: [{ ...listedAt('new'), bearer_token: 'new' }] }));
  assert.equal(await notify({ a: '1' }), 'taken');
  lists.set('new', ['b:200']);
  await pass(2000);
  assert.equal(await notify({ a: '1' }), 'taken');
  assert.deepEqual(hostsOf(posts), ['a', 'b']);
  assert.deepEqual(
    posts.map(({ headers }) => headers),
    ['Bearer old', 'Bearer new'].map((authorization) => ({ 'user-agent': 'test', authorization })),
  );
});

test('each action of relabeling', async () => {
  const given = { a: 'Foo', b: 'bar', c: 'bar' };
  const cases: [step: object, expected: object | undefined][] = [
    [
      { source_labels: ['a', 'b'], regex: 'F(.*);(?P<x>.*)', target_label: 'to_$1', replacement: '${x}!' },
      { ...given, to_oo: 'bar!' },
    ],
    [{ source_labels: ['a'], regex: 'F', target_label: 'b' }, given],
    [
      { target_label: 'b', replacement: '' },
      { a: 'Foo', c: 'bar' },
    ],
    [{ source_labels: ['a'], action: 'keep', regex: 'oo' }, undefined],
    [{ source_labels: ['a'], action: 'Drop', regex: 'F.*' }, undefined],
    [{ source_labels: ['b'], action: 'keepequal', target_label: 'c' }, given],
    [{ source_labels: ['b'], action: 'dropequal', target_label: 'c' }, undefined],
    [
      { action: 'labelkeep', regex: 'a|b' },
      { a: 'Foo', b: 'bar' },
    ],
    [
      { action: 'labelmap', regex: '(a)', replacement: 'x$1' },
      { ...given, xa: 'Foo' },
    ],
    [
      { source_labels: ['a'], action: 'lowercase', target_label: 'b' },
      { ...given, b: 'foo' },
    ],
    [
      { source_labels: ['a'], action: 'uppercase', target_label: 'b' },
      { ...given, b: 'FOO' },
    ],
    // The last eight bytes of the MD5 of "bar" are 0x5b56f6524f2d51f2.
    [
      { source_labels: ['b'], action: 'hashmod', modulus: 1000, target_label: 'b' },
      { ...given, b: '922' },
    ],
  ];
  for (const [step, expected] of cases) {
    const { notify, posts } = site({ alert_relabel_configs: [step], alertmanagers: [at('a:200')] });
    assert.deepEqual([await notify(given), posts[0]?.labels[0]], ['taken', expected], JSON.stringify(step));
  }
});

test('a setting that would have no effect, or would break a request, is refused without showing secrets', () => {
  const wrong: [entry: object, expected: RegExp][] = [
    [{ gce_sd_configs: [] }, /gce_sd_configs/],
    [
      { http_sd_configs: [{ url: 'http://a', bearer_token: 'secret\n' }] },
      /http_sd_configs.*invalid in an HTTP header/,
    ],
    [at('http://a:1'), /HOST:PORT/],
    [{ basic_auth: { username: 'a' }, bearer_token: 'secret' }, /only one of/],
    [{ bearer_token: 'secret\r\nHost: b' }, /invalid in an HTTP header/],
    [{ tls_config: { cert_file: 'a' } }, /its key must be set together/],
  ];
  for (const [entry, expected] of wrong) {
    assert.throws(
      () => settingsOf({ alertmanagers: [entry] }),
      ({ message }: Error) => expected.test(message) && !message.includes('secret'),
    );
  }
});
