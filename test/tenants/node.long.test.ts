// What each kind of binding may do on one node.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { ActiveQueries, LimitsPage, ShownGroup, StorageStatusPage, TopQueries } from '../../src/api/index.ts';
import { routesOfNode, startTestNode, type TestNode, until } from '../fixtures/server/node.ts';
import { mayHoldTenants } from '../../src/storage/index.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { type CallerName, Client, outcome, webConfig } from './support.ts';

const given = { 'web-config-file': new Scratch().write('web.yml', webConfig) };
let started: TestNode;
const as = (name: CallerName, tenant?: string): Client => new Client(started.url, name, tenant);
const meter = { __name__: 'meter' };

before(async () => {
  started = await startTestNode(undefined, given);
  await started.node.ready;
});
after(() => started.node.close());

test('nothing changes until a bound user asks for data', async () => {
  assert.equal(outcome(await as('unbound', 'shop').write(meter, 1)), '511 TENANT_REFUSED');
  assert.equal(outcome(await as('unbound').write(meter, 1)), '204');
  assert.equal(outcome(await as('unbound').get('status/tsdb')), '200');
  assert.deepEqual(await as('both').data('status/user'), {
    isLogInOn: true,
    name: 'both',
    roles: ['admin'],
    tenants: ['search', 'shop'],
    isOperator: false,
  });
  assert.equal(mayHoldTenants(started.disk), false);
  assert.equal(outcome(await as('shop').write(meter, 2)), '204');
  assert.equal(mayHoldTenants(started.disk), true);
  assert.equal(outcome(await as('unbound').get('status/tsdb')), '403 OPERATOR_NEEDED');
});

test('the binding and the header choose the tenants', async () => {
  assert.equal(outcome(await as('proxy', 'search').write(meter, 3)), '204');
  const reads: [CallerName, string | undefined, string[]][] = [
    ['unbound', undefined, ['1']],
    ['operator', 'default', ['1']],
    ['shop', undefined, ['2']],
    ['shop', 'shop|shop', ['2']],
    ['both', undefined, ['search 3', 'shop 2']],
    ['both', 'search', ['3']],
    ['proxy', undefined, ['1', 'search 3', 'shop 2']],
    ['proxy', 'default|shop', ['1', 'shop 2']],
    ['proxy', 'nobody', []],
  ];
  for (const [name, header, expected] of reads)
    assert.deepEqual(await as(name, header).values('meter'), expected, `${name} ${header}`);
  assert.deepEqual(await as('both').values('sum by (__tenant__) (meter{__tenant__!="search"})'), ['shop 2']);
  const writes: [CallerName, string | undefined, string][] = [
    ['shop', 'search', '511 TENANT_REFUSED'],
    ['shop', 'default', '511 TENANT_REFUSED'],
    ['both', undefined, '511 TENANT_NEEDED'],
    ['both', 'shop|search', '511 TENANT_NEEDED'],
    ['proxy', undefined, '511 TENANT_NEEDED'],
    ['proxy', '*', '511 TENANT_INVALID'],
    ['proxy', 'a|', '511 TENANT_INVALID'],
    ['proxy', 'x'.repeat(65), '511 TENANT_INVALID'],
    ['operator', 'shop', '511 TENANT_REFUSED'],
    ['operator', 'not a name', '511 TENANT_INVALID'],
  ];
  for (const [name, header, expected] of writes)
    assert.equal(outcome(await as(name, header).write({ __name__: 'refused' }, 1)), expected, `${name} ${header}`);
  await as('shop').write({ __name__: 'refused', __tenant__: 'search' }, 1);
  assert.deepEqual(await as('root').values('refused'), []);
});

test('each route refuses whom its column names', async () => {
  const routes = await routesOfNode();
  for (const { path, methods, tenancy, senders } of routes) {
    const ask = async (name: CallerName, header?: string): Promise<string> =>
      outcome(await as(name, header).send(`${path}?unknown=1`, { method: methods[0] ?? '' }));
    const isOfNode = tenancy === 'node' || tenancy === 'all';
    assert.equal((await ask('shop')) === '403 OPERATOR_NEEDED', isOfNode, path);
    const ofSender = senders && { 'remote-write': 511, otlp: 429 }[senders];
    for (const name of ['shop', 'operator'] as const) {
      const isRefused = (await ask(name, 'search')) === `${ofSender ?? 403} TENANT_REFUSED`;
      assert.equal(isRefused, tenancy === 'own' || tenancy === 'one', `${name} ${path}`);
    }
    assert.equal((await ask('both')) === `${ofSender ?? 400} TENANT_NEEDED`, tenancy === 'one', path);
    assert.doesNotMatch(await ask('root', 'shop'), /^403/, path);
  }
});

test('queries and traces are shown to those who may read all their tenants', async () => {
  const traceId = 'ab'.repeat(16);
  await as('shop').send('/api/v1/query?query=of_shop', {
    headers: { traceparent: `00-${traceId}-${'cd'.repeat(8)}-01` },
  });
  await as('both').get('query', { query: 'of_both' });
  const seen = {
    shop: ['of_shop'],
    search: [],
    unbound: [],
    both: ['of_both', 'of_shop'],
    operator: ['of_both', 'of_shop'],
  };
  for (const [name, expected] of Object.entries(seen)) {
    const client = as(name as CallerName);
    const { queries } = await client.data<TopQueries>('status/top_queries');
    assert.deepEqual(queries.flatMap(({ params }) => params.query?.match(/^of_.*/) ?? []).sort(), expected, name);
    assert.equal((await client.get(`status/trace/${traceId}`)).status, expected.length > 0 ? 200 : 404, name);
    assert.deepEqual((await client.data<ActiveQueries>('status/active_queries')).queries, []);
  }
});

test('rules read and write their own tenant, and only its users see and change them', async () => {
  const group = quickGroup([
    { record: 'twice', expr: '2 * sum(meter)' },
    { alert: 'High', expr: 'meter > 0' },
  ]);
  assert.equal(
    outcome(await as('shop').send('/config/v1/rules/team', { method: 'POST', body: JSON.stringify(group) })),
    '202',
  );
  assert.equal(outcome(await as('search').setDocument('rules/search/team/g', group)), '200');
  await until(async () => (await as('root').values('twice')).join() === 'search 6,shop 4', 'both have recorded');
  await until(
    async () => /"__tenant__":"search".*"__tenant__":"shop"/.test((await as('both').get('alerts')).text),
    'both fire',
  );
  const groupsOf = async (name: CallerName): Promise<unknown[]> =>
    (await as(name).data<{ groups: ShownGroup[] }>('rules')).groups.map(({ tenant, file }) => [tenant, file].join());
  assert.deepEqual(
    [await groupsOf('shop'), await groupsOf('both'), await groupsOf('unbound')],
    [[',team'], ['search,team', 'shop,team'], []],
  );
  const refused: [CallerName, string][] = [
    ['shop', 'rules/search/team/g'],
    ['shop', 'rules/search/team/'],
    ['shop', 'global'],
    ['shop', 'limits'],
    ['unbound', 'rules/shop/team/g'],
    ['unbound', 'limits'],
  ];
  for (const [name, document] of refused)
    assert.equal(outcome(await as(name).setDocument(document, {})), '403 DOCUMENT_REFUSED', `${name} ${document}`);
  assert.equal(outcome(await as('shop').get('documents', { name: 'rules/search/team/g' })), '404 DOCUMENT_NOT_FOUND');
  const prune = { method: 'POST', body: '{"documents":[],"replaces":"all"}' };
  assert.equal(outcome(await as('both').send('/api/v1/documents', prune)), '400 TENANT_NEEDED');
  assert.match((await as('operator').send('/api/v1/documents', prune)).text, /"removed":\[\]/);
  assert.match((await as('shop').send('/api/v1/documents', prune)).text, /"removed":\["rules\/shop\/team\/g"\]/);
  assert.equal(
    outcome(await as('shop').post('rules/backfill', { rule: 'twice', start: 1, end: 2 })),
    '404 RULE_NOT_FOUND',
  );
  assert.equal(outcome(await as('search').send('/config/v1/rules/team', { method: 'DELETE' })), '202');
});

test('a tenant deletes only its own series, ten times an hour', async () => {
  const remove = async (client: Client, selector: string): Promise<string> =>
    outcome(await client.post('admin/tsdb/delete_series', { 'match[]': selector }));
  await as('root').post('admin/tsdb/snapshot');
  assert.equal(await remove(as('shop'), '{__tenant__="search"}'), '204');
  assert.equal(await remove(as('shop'), 'meter'), '204');
  assert.deepEqual(await as('root').values('meter'), ['1', 'search 3']);
  assert.deepEqual((await as('unbound').data<StorageStatusPage>('status/storage')).deletes, []);
  assert.equal(await remove(as('operator'), 'meter'), '204');
  assert.deepEqual(await as('root').values('meter'), ['search 3']);
  for (let count = 2; count < 10; count++) assert.equal(await remove(as('both', 'shop'), 'none'), '204');
  assert.equal(await remove(as('shop'), 'none'), '422 DELETES_TOO_FREQUENT');
  assert.deepEqual([await remove(as('search'), 'none'), await remove(as('root', 'shop'), 'none')], ['204', '204']);
});

test('a tenant at its limit is named with its sender, to itself and to operators only', async () => {
  const limits = { tenants: { shop: { metrics: { bounded: 1 } } } };
  assert.equal(outcome(await as('operator').setDocument('limits', limits)), '200');
  for (const id of ['1', '2', '3']) {
    for (const tenant of ['shop', 'search']) await as('sender', tenant).write({ __name__: 'bounded', id }, 1);
  }
  const seenBy = async (name: CallerName): Promise<string[]> =>
    (await as(name).data<LimitsPage>('status/limits')).growing
      .filter(({ metric }) => metric === 'bounded')
      .map(
        ({ tenant, activeCount, refusedCount, sender }) => `${tenant} ${activeCount} ${refusedCount} ${sender?.user}`,
      )
      .sort();
  assert.deepEqual(await seenBy('operator'), ['search 3 0 sender', 'shop 1 2 sender']);
  assert.deepEqual([await seenBy('shop'), await seenBy('unbound')], [['shop 1 2 sender'], []]);
  assert.match(
    (await as('operator').get('status/node')).text,
    /bounded of the tenant shop are refused.* sender at 127/,
  );
  assert.doesNotMatch((await as('unbound').get('status/node')).text, /bounded/);
});

test('without the log-in, the data of tenants stays hidden', async () => {
  await started.node.close();
  started = await startTestNode(started.disk);
  await started.node.ready;
  assert.deepEqual(await new Client(started.url).values('{__name__="meter"} or {__tenant__=~".+"}'), []);
  assert.equal(outcome(await new Client(started.url, undefined, 'search').get('labels')), '403 TENANT_REFUSED');
});
