// A restricted user gets either 403, or the answer of a node that holds only the permitted series.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { derivedList } from '../../src/model/index.ts';
import { ClusterSession } from '../../src/distributed/read/index.ts';
import { decodeFragmentRequest, encodeFragmentRequest } from '../../src/promql/fragments/fragment-request.ts';
import { KindsQueryable } from '../../src/promql/index.ts';
import { ReadSession } from '../../src/storage/reader/session.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { routesOfNode, startTestNode, until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { freePorts } from '../support/ports.ts';
import {
  aggregations,
  answerOf,
  api,
  headersOf,
  Oracles,
  placedSeries,
  questions,
  replicaOption,
  webConfig,
} from './teams.ts';

const given = { ...replicaOption, 'web-config-file': new Scratch().write('web.yml', webConfig) };
const single = await startTestNode(undefined, given);
const oracles = new Oracles();

before(async () => {
  await Promise.all([oracles.start(), single.node.ready]);
  await oracles.fill(single.url);
});
after(() => Promise.all([oracles.close(), single.node.close()]));

test('every answer is that of a node with only the permitted series, from the head and from parts', async () => {
  await oracles.assertAlike([single.url], [...questions, placedSeries]);
  await fetch(`${single.url}/internal/flush`, { method: 'POST', headers: headersOf('root') });
  await oracles.assertAlike([single.url], [...questions, placedSeries]);
});

/** They have nothing of any series. */
const open = new Set([
  ...'/ /graph /query /assets/:file /docs /docs/:a /docs/:a/:b /docs/:a/:b/:c /version'.split(' '),
  ...'/alertmanager-discovery /config /flags /service-discovery /tsdb-status'.split(' '),
  ...'features openapi.yaml notifications notifications/live status/buildinfo status/forwarding status/user status/walreplay'
    .split(' ')
    .map((name) => `/api/v1/${name}`),
]);

test('every route is compared, closed, or known to have no series', async () => {
  const compared = new Set(
    [...questions, placedSeries].map(([path]) => path.replace(/\?.*/, '').replace(/label\/\w+\//, 'label/:name/')),
  );
  let closedCount = 0;
  for (const { path, methods, access, senders } of await routesOfNode()) {
    if (access === 'public' || compared.has(path) || open.has(path)) continue;
    for (const method of methods) {
      for (const user of ['shop', 'of-tenant']) {
        const response = await fetch(single.url + path, { method, headers: headersOf(user) });
        assert.equal(
          response.status,
          senders ? { 'remote-write': 511, otlp: 429 }[senders] : 403,
          `${method} ${path} is neither compared nor closed`,
        );
        if (method !== 'HEAD')
          assert.match(await response.text(), access === 'read' ? /SERIES_RESTRICTED/ : /ROLE_MISSING/);
      }
    }
    closedCount++;
  }
  assert.ok(closedCount > 50);
});

test('a user learns their selectors, and no parameter or header widens them', async () => {
  assert.match(
    await answerOf(single.url, 'joined', api('status/user', {})),
    /"series":\["\{namespace=~\\"a\\+\.b\|shop\\"\}"\]/,
  );
  assert.match(
    await answerOf(single.url, 'shop', api('labels', { extra_label: 'a=b' })),
    /^400 .*confine readers with series/,
  );
  const [path] = api('query', { query: 'max(m_recent)' });
  assert.match(
    await answerOf(single.url, 'shop', [path, { headers: { 'x-scope-orgid': 'east' } }]),
    /^403 .*TENANT_REFUSED/,
  );
  assert.match(await answerOf(single.url, 'of-tenant', [path, { headers: { 'x-scope-orgid': 'default' } }]), /^403 /);
});

test('it catches a merged list that inherits the facts of another', async (t) => {
  const { select } = KindsQueryable.prototype;
  const { select: selectStored } = ReadSession.prototype;
  let stored: Awaited<ReturnType<typeof selectStored>> = [];
  t.mock.method(
    ReadSession.prototype,
    'select',
    async function noted(this: ReadSession, ...all: Parameters<typeof selectStored>) {
      return (stored = await selectStored.apply(this, all));
    },
  );
  t.mock.method(
    KindsQueryable.prototype,
    'select',
    async function planted(this: KindsQueryable, ...all: Parameters<typeof select>) {
      const selections = await select.apply(this, all);
      if (stored.length <= selections.length) return selections;
      return selections.map(({ series }) => ({ series: derivedList(stored[0]?.series ?? [], [...series]) }));
    },
  );
  const own = await startTestNode(undefined, given);
  t.after(() => own.node.close());
  await own.node.ready;
  await oracles.fill(own.url);
  assert.ok(await oracles.differ([own.url], aggregations.slice(0, 2)));
});

test('five members give the same answers, and it catches owners that ignore the selectors', async (t) => {
  const cluster = new TestCluster(await freePorts(5), [], given);
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  await oracles.fill(cluster.at(0).url);
  const urls = cluster.nodes.map(({ url }) => url);
  const { fragments } = ClusterSession.prototype;
  t.mock.method(
    ClusterSession.prototype,
    'fragments',
    function planted(this: ClusterSession, ...[request, ...rest]: Parameters<typeof fragments>) {
      const encoded = encodeFragmentRequest({ ...decodeFragmentRequest(request.encoded), permitted: undefined });
      return fragments.call(this, { ...request, encoded }, ...rest);
    },
  );
  // Owners aggregate only when repair has compared their copies.
  await until(() => oracles.differ(urls, aggregations.slice(0, 1)), 'an answer differs');
  t.mock.restoreAll();
  await oracles.assertAlike(urls, aggregations);
});
