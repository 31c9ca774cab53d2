// What the clients of a Prometheus get from a whole node that has taken its place: steps, labels and settings.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { startTestNode } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { type CallerName, Client, outcome, webConfig } from '../tenants/support.ts';
import { generatedYaml, mountConfig, mountVolume, ruleFileName } from './support.ts';

const scratch = new Scratch();
const steps = 'count_over_time(vector(1)[1h:])';
const rules = [{ record: 'steps', expr: steps }];

/** Without `generated`, the node does not follow an Operator. */
async function start(t: TestContext, generated: object | undefined, own: object = {}, flags: object = {}) {
  const folder = scratchFolder();
  const mount = (content = {}): void => mountConfig(folder, generatedYaml({ rule_files: ['any'], ...content }));
  mount(generated);
  const groups = [{ name: 'g', interval: '1s', rules }];
  mountVolume(join(folder, 'rules'), { [ruleFileName('shop-a')]: generatedYaml({ groups }) });
  const { node, url } = await startTestNode(undefined, {
    'config-file': scratch.write('node.yml', { ...own, timbala: { prometheus_operator: generated && folder } }),
    'web-config-file': scratch.write('web.yml', webConfig),
    ...flags,
  });
  t.after(() => node.close());
  await node.ready;
  const as = (name: CallerName): Client => new Client(url, name);
  return { as, reader: as('unbound'), change: (content: object) => (mount(content), node.reload()) };
}

const every = (interval: string) => ({ global: { evaluation_interval: interval } });

test('subqueries follow the interval of the Prometheus object, in queries and rules', async (t) => {
  const { reader, change } = await start(t, every('30s'));
  for (const count of ['120', '360']) {
    assert.deepEqual(await reader.values(steps), [count]);
    await eventually(async () => assert.deepEqual(await reader.values('steps'), [count]));
    await change(every('10s'));
  }
});

test("the flag decides the step even if it has its default value, and the node's own file comes before the Operator's", async (t) => {
  const nodes = [
    await start(t, every('30s'), {}, { 'evaluation-interval': '1m' }),
    await start(t, every('30s'), every('1m')),
  ];
  for (const { reader } of nodes) assert.deepEqual(await reader.values(steps), ['60']);
});

test('the rules of the Operator look back five seconds, unless its object or the node sets an offset', async (t) => {
  const offset = (text: string) => ({ global: { rule_query_offset: text } });
  const cases = [
    [every('30s'), every('1m'), '5'],
    [every('30s'), offset('30s'), '30'],
    [offset('0s'), offset('30s'), '0'],
  ] as const;
  for (const [generated, own, seconds] of cases) {
    await t.test(seconds, async (each) => {
      const { reader } = await start(each, generated, own);
      const lag = 'max(timestamp(timbala_rule_group_slot)) - max(timestamp(steps))';
      await eventually(async () => assert.deepEqual(await reader.values(lag), [seconds]));
    });
  }
});

test('federated series gain the external labels that they lack, but no replica label', async (t) => {
  const labels = { site: 'north', __replica__: 'a', twin: 'a' };
  const { reader, as } = await start(t, undefined, {}, { 'replica-labels': 'twin' });
  assert.equal(outcome(await as('operator').setDocument('global', { external_labels: labels })), '200');
  await reader.write({ __name__: 'pushed' }, 1);
  await reader.write({ __name__: 'pushed', site: 'south' }, 2);
  assert.deepEqual((await reader.send('/federate?match[]=pushed')).text.match(/^pushed\S+ \d/gm), [
    'pushed{site="north",instance=""} 1',
    'pushed{site="south",instance=""} 2',
  ]);
  assert.deepEqual(await reader.values('pushed{site="north"}'), []);
});

test("a lost external label is a problem, unless the node's own file sets it", async (t) => {
  const global = { external_labels: { cluster: '$(UNSET_CLUSTER)', site: '${UNSET_SITE}', replica: '$(POD_NAME)' } };
  const { as } = await start(t, { global }, { global: { external_labels: { site: 'north' } } });
  const { text } = await as('operator').get('status/problems');
  assert.deepEqual(new Set(text.match(/UNSET_\w+|POD_NAME/g)), new Set(['UNSET_CLUSTER']));
});

test("readers get the intervals, the external labels and their tenant's jobs, and nothing else", async (t) => {
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end());
  const job = (name: string, labels = {}, more = {}) => ({
    job_name: name,
    static_configs: [{ targets: [address], labels }],
    bearer_token: 'HIDDEN',
    ...more,
  });
  const generated = {
    global: { scrape_interval: '30s', external_labels: { key: 'north' } },
    scrape_configs: [job('costs'), job('wrong', {}, { unknown: 'HIDDEN' })],
  };
  const own = { scrape_configs: [job('cart', { __tenant__: 'shop' }, { scrape_interval: '5s' })] };
  const { as, reader } = await start(t, generated, own, { scrape: 'on', retention: '5y,1.5GB' });
  const shownTo = async (name: CallerName) => parse((await as(name).data<{ yaml: string }>('status/config')).yaml);
  const intervals = { scrape_interval: '30s', scrape_timeout: '10s' };
  const global = { ...intervals, evaluation_interval: '1m', external_labels: { key: 'north' } };
  const cart = { job_name: 'cart', scrape_interval: '5s', scrape_timeout: '5s' };
  const ofDefault = [{ job_name: 'costs', ...intervals }, { job_name: 'wrong' }];
  await eventually(async () => assert.deepEqual(await shownTo('shop'), { global, scrape_configs: [cart] }));
  assert.deepEqual(await shownTo('search'), { global });
  assert.deepEqual((await shownTo('unbound')).scrape_configs, ofDefault);
  assert.deepEqual((await shownTo('operator')).scrape_configs, [
    { ...own.scrape_configs[0], ...cart, bearer_token: '<secret>' },
    ...ofDefault,
  ]);
  assert.partialDeepStrictEqual(await reader.data('status/flags'), {
    'storage.tsdb.retention.time': '5y',
    'storage.tsdb.retention.size': '1GiB512MiB',
  });
});
