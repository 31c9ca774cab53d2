// Three tenants write equal series of every kind to five nodes, and each a secret word. Every answer must be that of a node that has this
// tenant alone, and no route may give the word of another.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, SeededRandom } from '../../src/base/index.ts';
import { ClusterSession } from '../../src/distributed/read/index.ts';
import { defaultTenants } from '../../src/model/index.ts';
import { decodeFragmentRequest, encodeFragmentRequest } from '../../src/promql/fragments/fragment-request.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { routesOfNode, startTestNode, type TestNode, until, writeHeaders } from '../fixtures/server/node.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { encodeReadRequest, wrapSnappy } from '../../src/wire/index.ts';
import { atMs, attributesOf, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { freePorts } from '../support/ports.ts';
import { randomTargets, sendUntilAccepted, sentSeries } from '../view/targets.ts';
import { Client, textOf, webConfig } from './support.ts';

const middleMs = Math.floor(Date.now() / dayMs) * dayMs - 3 * dayMs + hourMs;
const range = { start: (middleMs - dayMs) / 1000, end: (middleMs + dayMs) / 1000 };
const steps = { start: (middleMs - hourMs) / 1000, end: (middleMs + hourMs) / 1000, step: 600 };
const given = { 'replica-labels': 'prometheus_replica' };
const cluster = new TestCluster(await freePorts(5), [], {
  ...given,
  'web-config-file': new Scratch().write('web.yml', webConfig),
});
const tenants = [
  { name: 'shop', caller: 'shop', word: 'rhubarb' },
  { name: 'search', caller: 'search', word: 'kumquat' },
  { name: 'default', caller: 'unbound', word: 'parsnip' },
] as const;
type Tenant = (typeof tenants)[number];
const alone = new Map<Tenant, TestNode>();

const inCluster = ({ caller }: Tenant, index: number): Client => new Client(cluster.at(index % 5).url, caller);
const onItsOwn = (tenant: Tenant): Client => new Client(alone.get(tenant)?.url ?? '');
const posted = (
  client: Client,
  path: string,
  body: Uint8Array<ArrayBuffer> | string,
  headers: object,
  status = 204,
): Promise<string> => sendUntilAccepted(() => client.fetch(path, { method: 'POST', body, headers }), status);

/** The labels of most series are the same bytes for all tenants. Their values differ. */
async function fill(client: Client, tenant: Tenant): Promise<void> {
  const { word } = tenant;
  const offset = 1000 * tenants.indexOf(tenant);
  const targets = randomTargets(new SeededRandom(1), 'm', middleMs).filter((_, index) => index % 3 === 0);
  const equal = targets.flatMap(({ labels, replicaLabel, sent }) =>
    sent.map(({ server, scrapes }) => ({
      ...sentSeries(
        { ...labels, [replicaLabel]: server },
        scrapes.map((each) => ({ ...each, value: each.value + offset })),
      ),
      metadata: { type: 2, help: `Of ${word}.`, unit: '' },
    })),
  );
  const secret = [
    ['__name__', `m_${word}`],
    ['__name__', 'm_bare'],
    ['__name__', 'm_bare', '__a', word],
    ['__name__', 'm_bare', word, 'x'],
  ].map((labels) => ({
    labels,
    timestampsMs: [middleMs, Date.now()],
    values: Float64Array.of(offset, offset),
    exemplars: [{ labels: ['trace_id', word], value: 1, timestampMs: middleMs }],
  }));
  const version2 = { ...writeHeaders, 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' };
  await posted(client, '/api/v1/write', wrapSnappy(encodeSymbolizedRequest([...equal, ...secret])), version2);
  await posted(client, '/api/v1/import/prometheus', `# HELP m_text ${word}\nm_text ${offset} ${middleMs}\n`, {});
  const point = { ...atMs(middleMs), asDouble: offset, attributes: attributesOf({ word }) };
  const otlp = otlpJson({}, [{ name: 'm_otlp', description: word, gauge: { dataPoints: [point] } }]);
  await posted(client, '/api/v1/otlp/v1/metrics', otlp, { 'content-type': 'application/json' }, 200);
}

before(async () => {
  for (const tenant of tenants) alone.set(tenant, await startTestNode(undefined, given));
  await Promise.all([...alone.values()].map(({ node }) => node.ready));
  await cluster.start();
  await cluster.ready();
  // One node gets all, so that its cache of raw labels meets the same bytes again.
  for (const tenant of tenants)
    for (const client of [inCluster(tenant, 0), onItsOwn(tenant)]) await fill(client, tenant);
  for (const index of cluster.names.keys()) {
    for (const tenant of tenants) {
      const hasAll = async (): Promise<boolean> =>
        (await inCluster(tenant, index).get('metadata')).text.includes('m_otlp');
      await until(hasAll, 'every node has the metadata');
    }
  }
});

after(() => Promise.all([cluster.close(), ...[...alone.values()].map(({ node }) => node.close())]));

type Question = readonly [path: string, init?: Parameters<Client['fetch']>[1]];

const metrics = [...new Set(randomTargets(new SeededRandom(1), 'm', middleMs).map(({ labels }) => labels.__name__))];
const api = (path: string, form: Parameters<typeof textOf>[0]): Question => [`/api/v1/${path}?${textOf(form)}`];
const aggregations = metrics
  .flatMap((metric) => [`sum(${metric})`, `count by (instance) (${metric})`])
  .map((query) => api('query_range', { query, ...steps }));
const all = { 'match[]': '{__name__=~"m_.*"}', ...range };
const questions: readonly Question[] = [
  ...aggregations,
  ...[
    ...metrics.map((metric) => `${metric}[2d]`),
    'm_bare[2d]',
    '{__tenant__="shop"}[2d]',
    '{__tenant__=~".+"}[2d]',
    'm_bare{__tenant__!="shop"}[2d]',
    'm_float_none * on () m_float_none',
    'm_otlp[2d]',
    'm_text[2d]',
  ].map((query) => api('query', { query, time: range.end })),
  [
    api('query_range', { query: 'start_timestamp(m_float_none)', ...steps })[0],
    { headers: { 'x-prometheus-use-start-timestamps': 'true' } },
  ],
  api('query_range', { query: 'max_over_time(m_float_none[6h])', ...range, step: '6h' }),
  api('query_exemplars', { query: all['match[]'], ...range }),
  ...['series', 'labels', 'cardinality', 'admin/tsdb/delete_series/preview'].map((path) => api(path, all)),
  ...[
    'labels',
    'label/__name__/values',
    'label/__a/values',
    'label/__tenant__/values',
    'search/label_names',
    'cardinality',
  ].map((path) => api(path, range)),
  api('labels', { ...range, limit: 3 }),
  api('export', { 'match[]': '{__name__=~"m_.*"}', skip_histograms: 'true', ...range }),
  api('search/metric_names', { 'search[]': 'm_', include_metadata: 'true', ...range }),
  api('search/label_values', { label: '__a', ...range }),
  ...['m_float_none', 'm_text', 'm_otlp'].map((metric) => api('metadata', { metric })),
  ...(['samples', 'chunks'] as const).map((kind): Question => {
    const matchers = [{ name: '__name__', operator: '=~', value: 'm_.*' }] as const;
    const body = wrapSnappy(
      encodeReadRequest([{ startMs: 1000 * range.start, endMs: 1000 * range.end, matchers }], kind),
    );
    return ['/api/v1/read', { method: 'POST', headers: writeHeaders, body }];
  }),
];

/** Five nodes share one thread. On a busy machine they miss each other's deadlines, and rightly refuse to answer. */
async function answer(client: Client, [path, init]: Question): Promise<string> {
  let text = '';
  await until(async () => {
    const given = await client.send(`${path}${path.includes('?') ? '&' : '?'}partial_response=false`, init);
    text = `${given.status} ${given.text}`;
    return given.status !== 503;
  }, path);
  return text;
}

async function assertAsAlone(asked: readonly Question[]): Promise<void> {
  for (const [index, question] of asked.entries()) {
    for (const tenant of tenants) {
      const expected = await answer(onItsOwn(tenant), question);
      assert.match(expected, /^(?:200|422) /, question[0]);
      assert.equal(await answer(inCluster(tenant, index), question), expected, `${tenant.name}: ${question[0]}`);
    }
  }
}

test('every answer equals that of a node with this tenant alone', async () => {
  await assertAsAlone(questions);
  const [shop] = tenants;
  const withoutTimes = (text: string): string => text.replaceAll(/ \d{13}$/gm, '');
  const federation: Question = ['/federate?match[]=m_bare'];
  assert.equal(
    withoutTimes(await answer(inCluster(shop, 1), federation)),
    withoutTimes(await answer(onItsOwn(shop), federation)),
  );
});

test('it catches a fragment without its tenant', async (t) => {
  const { fragments } = ClusterSession.prototype;
  t.mock.method(
    ClusterSession.prototype,
    'fragments',
    function planted(this: ClusterSession, ...[request, ...rest]: Parameters<typeof fragments>) {
      const encoded = encodeFragmentRequest({ ...decodeFragmentRequest(request.encoded), tenants: defaultTenants });
      return fragments.call(this, { ...request, encoded }, ...rest);
    },
  );
  // Owners aggregate only when repair has compared their copies.
  const isCaught = (): Promise<boolean> =>
    assertAsAlone(aggregations.slice(0, 1)).then(
      () => false,
      (error: unknown) => error instanceof assert.AssertionError,
    );
  await until(isCaught, 'an answer differs');
  t.mock.restoreAll();
  await assertAsAlone(aggregations);
});

test('a series lies on the nodes that are named for it', async () => {
  const placed = async (client: Client): Promise<unknown> =>
    (await client.data<{ nodes: string[] }[]>('series/nodes', all)).map(({ nodes }) => nodes.sort().join()).sort();
  const root = new Client(cluster.at(0).url, 'root');
  const withLabel = await root.data<{ nodes: string[] }[]>('series/nodes', {
    ...all,
    'match[]': '{__tenant__="shop"}',
  });
  assert.deepEqual(await placed(inCluster(tenants[0], 0)), withLabel.map(({ nodes }) => nodes.sort().join()).sort());
});

test('a delete hides only the samples of its tenant, also when they are in parts', async () => {
  const deletes = [
    [new Client(cluster.at(0).url, 'shop'), tenants[0], 'm_float_none'],
    [new Client(cluster.at(0).url, 'operator'), tenants[2], 'm_histogram_none'],
  ] as const;
  for (const [client, tenant, metric] of deletes) {
    const path = `/api/v1/admin/tsdb/delete_series?${textOf({ 'match[]': `${metric}{${tenant.word}=""}`, end: middleMs / 1000 })}`;
    for (const each of [client, onItsOwn(tenant)]) await posted(each, path, '', {});
  }
  for (const { url } of [...cluster.nodes, ...alone.values()])
    await posted(new Client(url, 'operator'), '/internal/flush', '', {});
  await assertAsAlone(questions);
});

test('the word of a tenant is in no answer, error, metric or page of another', async () => {
  const traceId = 'ab'.repeat(16);
  for (const tenant of tenants) {
    const { name, word } = tenant;
    const client = inCluster(tenant, 0);
    const rules = [
      { record: `${word}:sum`, expr: 'sum(m_bare)' },
      { alert: word, expr: 'vector(1)' },
      { record: word, expr: 'm_bare * on () m_bare' },
    ];
    assert.equal((await client.setDocument(`rules/${name}/${word}/${word}`, quickGroup(rules, word))).status, 200);
    await client.send(`/api/v1/query?query=${word}`, {
      headers: { traceparent: `00-${traceId}-${'cd'.repeat(8)}-01` },
    });
    await client.write({ __name__: word, __tenant__: word }, 1);
    await until(async () => (await client.get('alerts')).text.includes(word), 'its alert fires');
  }
  const limits = {
    tenants: {
      shop: {
        drop: [tenants[0].word],
        metrics: { [`m_${tenants[0].word}`]: 1 },
        retention: [{ match: tenants[0].word, keep: '9y' }],
      },
    },
  };
  assert.equal((await new Client(cluster.at(0).url, 'operator').setDocument('limits', limits)).status, 200);
  const routes = await routesOfNode();
  const form = textOf({
    query: '{__name__=~".+"}',
    'match[]': '{__name__=~".+"}',
    start: Date.now() / 1000 - 60,
    end: Date.now() / 1000,
    step: 60,
    label: '__name__',
  });
  const paths = routes
    .filter(({ methods }) => methods.includes('GET'))
    .map(({ path }) => path.replace(':name/', '__name__/').replace(':id', traceId));
  const asked = [...paths.flatMap((path) => [path, `${path}?${form}`]), '/api/v1/documents?name=limits'];
  for (const tenant of tenants) {
    const others = new RegExp(tenants.flatMap(({ word }) => (word === tenant.word ? [] : word)).join('|'));
    let ownCount = 0;
    for (const [index, path] of asked.entries()) {
      for (const client of [inCluster(tenant, 0), inCluster(tenant, 1 + (index % 4))]) {
        const { text } = await client.send(path);
        assert.doesNotMatch(text, others, `${tenant.name}: ${path}`);
        ownCount += Number(text.includes(tenant.word));
      }
    }
    assert.ok(ownCount > 30, `${tenant.name} finds its own word in ${ownCount} answers`);
  }
});
