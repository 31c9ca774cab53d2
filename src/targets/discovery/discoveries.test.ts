// Discoveries against servers that are busy, broken or huge. test/scrape/ compares them with Prometheus on real servers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib, minuteMs } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import type { AnswerListener } from '../../ports/index.ts';
import { answerQuestion } from '../../scrape/answers.ts';
import { ScrapeBench } from '../../../test/fixtures/scrape/bench.ts';

const send = (listener: AnswerListener, content: unknown): void =>
  listener.onData(Buffer.from(`${JSON.stringify(content)}\n`));

/** `respond` returns the content, or a status. */
function serveJson(bench: ScrapeBench, host: string, respond: (url: URL, token: string | undefined) => unknown): void {
  bench.servers.set(host, async (url, { headers }, _, listener) => {
    const content = respond(url, headers?.['x-consul-token']);
    listener.onHead(typeof content === 'number' ? content : 200, () => '');
    send(listener, content);
  });
}

const labelsOf = ({ scraper }: ScrapeBench): string[] =>
  Array.from(scraper.pools.get('j')?.targets.values() ?? [], ({ labels }) => String(labels.without('job')));

test('in a list, null is like nothing, and the keys of JSON may have any case', async () => {
  const bench = new ScrapeBench();
  const groups = (host: string) => [
    { Targets: [host], LABELS: { Rack: 'r', row: null } },
    { targets: null, labels: null },
  ];
  Object.assign(bench.files, {
    'a.json': JSON.stringify(groups('a')),
    'b.yml': '- targets: [b]\n  labels: {Rack: r, row: null, shelf: ~, slot: }',
    'none.json': 'null',
  });
  serveJson(bench, 'list', () => groups('c'));
  await bench.run(1000, {
    file_sd_configs: [{ files: Object.keys(bench.files) }],
    http_sd_configs: [{ url: 'http://list' }],
  });
  assert.deepEqual([labelsOf(bench), bench.problems], [[...'abc'].map((host) => `{Rack="r", instance="${host}"}`), '']);
  for (const [text, place] of [
    ['[{"targets": ["a"], "labels": {"row": 1}}]', '0.labels.row'],
    ['[{}, {"hosts": []}]', '1'],
    ['{}', ''],
  ]) {
    bench.files['a.json'] = text ?? '';
    await bench.run(3000);
    assert.ok(bench.problems.includes(`a.json: at [${place}], it is not like`), bench.problems);
  }
});

test('Consul is asked for named services directly, with the token of the environment, and one may fail alone', async () => {
  const bench = new ScrapeBench();
  const ports: Record<string, unknown> = { billing: 1, shop: 2 };
  const asked = new Set<string>();
  serveJson(bench, 'consul', ({ pathname }, token) => {
    asked.add(`${token} ${pathname}`);
    const port = ports[pathname.replace(/.*\//, '').toLowerCase()];
    return typeof port === 'number' ? [{ Node: { Address: 'a' }, Service: { Port: port } }] : port;
  });
  Object.assign(bench.variables, { CONSUL_HTTP_TOKEN: 'other', CONSUL_HTTP_TOKEN_FILE: '/token' });
  bench.files['/token'] = 'first\n';
  const job = (more = {}) => ({
    consul_sd_configs: [{ server: 'http://consul/in', services: ['Billing', 'shop'], ...more }],
  });
  await bench.run(1000, job());
  assert.deepEqual([...asked], ['first /in/v1/health/service/Billing', 'first /in/v1/health/service/shop']);
  Object.assign(ports, { billing: { unexpected: true }, shop: 3 });
  bench.files['/token'] = 'second';
  await bench.run(minuteMs);
  assert.deepEqual(bench.instances, ['a:1', 'a:3']);
  assert.match(bench.problems, /service Billing: the response is not from Consul/);
  assert.match([...asked].at(-1) ?? '', /^second /);
  await bench.run(1000, job({ token: 'own' }));
  assert.match([...asked].at(-1) ?? '', /^own /);
});

/** A daemon that serves the versions from ten before its own, behind a filter. */
class DockerDaemon {
  minor = 52;
  allowed = /^/;
  readonly served: string[] = [];

  constructor(bench: ScrapeBench) {
    const shop = { Id: 'a', Names: ['/shop'], NetworkSettings: { Networks: { n: { IPAddress: 'a' } } } };
    bench.servers.set('docker', async ({ pathname }, { method = 'GET' }, _, listener) => {
      if (!this.allowed.test(`${method} ${pathname}`)) return void listener.onHead(403, () => '');
      const minor = Number(/^\/v1\.(\d+)/.exec(pathname)?.[1] ?? this.minor);
      const status = minor <= this.minor && minor >= this.minor - 10 ? 200 : 400;
      if (!listener.onHead(status, (name) => (name === 'api-version' ? `1.${this.minor}` : ''))) return undefined;
      this.served.push(pathname);
      return send(listener, pathname.endsWith('/networks') ? [] : [shop]);
    });
  }
}

const dockerJob = { docker_sd_configs: [{ host: 'tcp://docker' }] };

for (const [what, allowed, minor, prefix] of [
  ['everything', /^/, 52, '/v1.52'],
  ['only HEAD for /_ping', /^HEAD \/_ping|^GET \/v1\.41/, 41, '/v1.41'],
  ['only GET', /^GET \/(?:_ping|v1\.41)/, 41, '/v1.41'],
  ['no /_ping, before an old daemon', /^GET \/v1/, 41, '/v1.41'],
  ['no /_ping, before a new daemon', /^GET \/v1/, 70, '/v1.70'],
  ['neither /_ping nor a version', /^GET \/(?:containers|networks)/, 52, ''],
  ['/_ping, but no version', /^\w+ \/(?:_ping|containers|networks)/, 52, ''],
] as const) {
  test(`Docker's containers are found behind a filter that allows ${what}`, async () => {
    const bench = new ScrapeBench();
    const daemon = Object.assign(new DockerDaemon(bench), { allowed, minor });
    await bench.run(1000, dockerJob);
    assert.deepEqual([bench.instances, bench.problems], [['a:80'], '']);
    assert.deepEqual(daemon.served, [`${prefix}/containers/json`, `${prefix}/networks`]);
  });
}

test('a Docker daemon that is replaced by another version fails no refresh, and a closed filter is reported', async () => {
  const bench = new ScrapeBench();
  const daemon = new DockerDaemon(bench);
  await bench.run(1000, dockerJob);
  for (const minor of [70, 41]) {
    daemon.minor = minor;
    await bench.run(minuteMs);
    assert.deepEqual([daemon.served.at(-1), bench.log.lines], [`/v1.${minor}/networks`, []]);
  }
  daemon.allowed = /_ping/;
  await bench.run(minuteMs);
  assert.match(bench.problems, /keeps its last ones: Docker at tcp:.*status 403/);
});

const podOf = (index: number, isTarget = true) => ({
  metadata: { name: `p${index}`, namespace: 'n', resourceVersion: '1', labels: { scrape: String(isTarget) } },
  spec: { containers: [{ name: 'c', ports: [{ containerPort: 1 + index }] }] },
  status: { podIP: 'a' },
});
const podsJob = {
  scrape_interval: '1h',
  kubernetes_sd_configs: [{ role: 'pod', api_server: 'api' }],
  relabel_configs: [{ source_labels: ['__meta_kubernetes_pod_label_scrape'], regex: 'true', action: 'keep' }],
};

class ApiServer {
  pods: object[];
  /** `list`, `page` or `watch`. */
  readonly requests: { kind: string; atMs: number }[] = [];
  statusOf = (_kind: string): number => 200;
  #watch: { listener: AnswerListener; end(error: unknown): void } | undefined;

  constructor(bench: ScrapeBench, pods: object[]) {
    this.pods = pods;
    bench.servers.set('api', async ({ searchParams: given }, _options, _signal, listener) => {
      const kind = given.has('watch') ? 'watch' : given.has('continue') ? 'page' : 'list';
      this.requests.push({ kind, atMs: bench.world.nowMs });
      listener.onHead(this.statusOf(kind), (name) => (name === 'retry-after' ? '3' : ''));
      if (kind === 'watch') return new Promise((_, end) => (this.#watch = { listener, end }));
      const from = Number(given.get('continue'));
      const to = from + Number(given.get('limit'));
      const metadata = { resourceVersion: '1', continue: to < this.pods.length ? String(to) : '' };
      return send(listener, { metadata, items: this.pods.slice(from, to) });
    });
  }

  get listsCount(): number {
    return this.requests.filter(({ kind }) => kind === 'list').length;
  }

  tell(type: string, object: unknown): void {
    try {
      send(this.#watch?.listener ?? assert.fail(), { type, object });
    } catch (error) {
      this.#watch?.end(error);
    }
  }
}

const pods = (count: number, isTarget = (index: number) => index === 0): object[] =>
  Array.from({ length: count }, (_, index) => podOf(index, isTarget(index)));

test('a request that the API server refuses is repeated when it says, and only an expired watch lists again', async () => {
  const bench = new ScrapeBench();
  const api = new ApiServer(bench, pods(800));
  api.statusOf = () => (api.requests.length % 2 === 0 ? 429 : 200);
  await bench.run(minuteMs, podsJob);
  assert.deepEqual([bench.instances, api.listsCount, bench.log.lines], [['a:1'], 1, []]);
  const pausesMs = [2, 4, 6].map((at) => (api.requests[at]?.atMs ?? 0) - (api.requests[at - 1]?.atMs ?? 0));
  assert.ok(new Set(pausesMs).size === 3 && pausesMs.every((ms) => ms >= 3000 && ms < 5000), pausesMs.join());
  for (const status of [429, 503, 500, 403]) {
    api.statusOf = () => status;
    api.tell('ERROR', { code: status });
    await bench.run(minuteMs);
    assert.match(bench.problems, new RegExp(`status ${status}`));
    api.statusOf = () => 200;
    await bench.run(minuteMs);
    assert.deepEqual([bench.problems, api.listsCount], ['', 1]);
  }
  api.pods = [podOf(5)];
  api.tell('ERROR', { code: 410 });
  await bench.run(minuteMs);
  assert.deepEqual([bench.instances, api.listsCount], [['a:6'], 2]);
});

test('a watch that can never go on from its place lists again in the end', async () => {
  const bench = new ScrapeBench();
  const api = new ApiServer(bench, pods(1));
  await bench.run(minuteMs, podsJob);
  api.tell('MODIFIED', 'no object');
  await bench.run(100);
  assert.match(bench.problems, /not a stream of events/);
  api.statusOf = (kind) => (kind === 'watch' && api.listsCount === 1 ? 504 : 200);
  await bench.run(5 * minuteMs);
  assert.deepEqual([bench.problems, api.listsCount], ['', 2]);
});

test('dropped targets take no memory, and are still listed and counted', async () => {
  const bench = new ScrapeBench();
  const api = new ApiServer(bench, pods(300));
  await bench.run(5000, { ...podsJob, keep_dropped_targets: 2 });
  const ask = async (kind: 'dropped' | 'jobs'): Promise<string[]> =>
    (await answerQuestion(bench.scraper, { kind, tenants: 'all', isOperator: true })).rows.map(([, , json]) => json);
  assert.match((await ask('dropped')).join('\n'), /^.*"p1".*dropped by step 1.*\n.*"p2".*$/);
  assert.match((await ask('jobs')).join(), /"droppedCount":299/);
  assert.ok(bench.scraper.memory.heldBy('j') < 10 * kib);
  api.tell('MODIFIED', podOf(7));
  api.tell('DELETED', podOf(0));
  await bench.run(5000);
  assert.deepEqual(bench.instances, ['a:8']);
  void bench.scraper.follow([], Labels.empty);
  await bench.run(1000);
  assert.equal(bench.scraper.memory.usedBytes, 0);
});

test('objects that do not fit fail their discovery, which names memory, spares the server, and recovers', async () => {
  const bench = new ScrapeBench(undefined, undefined, 200 * kib);
  const api = new ApiServer(bench, pods(600));
  await bench.run(2 * minuteMs, {
    ...podsJob,
    static_configs: [{ targets: ['fixed'], labels: { __meta_kubernetes_pod_label_scrape: 'true' } }],
  });
  assert.match(bench.problems, /pods of Kubernetes: .* of memory for service discovery are not enough/);
  assert.deepEqual([bench.instances, api.listsCount], [['fixed'], 1]);
  api.pods = pods(100);
  await bench.run(3 * minuteMs);
  assert.deepEqual([bench.instances, bench.problems], [['fixed', 'a:1'], '']);
  for (let index = 100; index < 300; index++) api.tell('ADDED', podOf(index, false));
  await bench.run(minuteMs);
  assert.match(bench.problems, /memory for service discovery/);
  assert.ok(bench.instances.length === 2 && bench.scraper.memory.usedBytes <= 200 * kib);
});

test('of targets that do not fit, the new ones are skipped; a list that does not fit keeps the last one', async () => {
  const bench = new ScrapeBench(undefined, undefined, 100 * kib);
  const listOf = (count: number): object[] =>
    Array.from({ length: count }, (_, at) => ({ targets: [`t${count - at}`] }));
  let list = listOf(2);
  serveJson(bench, 'list', () => list);
  bench.files['a.yml'] = '';
  await bench.run(1000, {
    scrape_interval: '1h',
    http_sd_configs: [{ url: 'http://list' }],
    file_sd_configs: [{ files: ['a.yml'] }],
  });
  list = listOf(50);
  await bench.run(minuteMs);
  const { instances } = bench;
  assert.match(bench.problems, new RegExp(`skips ${50 - instances.length} of its targets: .*memory`));
  assert.deepEqual(instances.slice(-2), ['t2', 't1']);
  list = listOf(1000);
  bench.files['a.yml'] = '- targets: [a]\n'.repeat(1000);
  await bench.run(minuteMs);
  assert.match(bench.problems, /a.yml: .*memory.*\n.*http:..list.*memory/);
  assert.deepEqual(bench.instances, instances);
  list = listOf(3);
  bench.files['a.yml'] = '';
  await bench.run(minuteMs);
  assert.deepEqual([bench.instances.length, bench.problems], [3, '']);
});
