// `timbala rules backfill --replace` deletes only what it can make again. The old history is 9 everywhere, and was recorded at other
// seconds than the slots, as by a Prometheus.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { until } from '../fixtures/server/node.ts';
import { hoursCount, PastNode } from './backfill-support.ts';

const total = { __name__: 'shop:total' };
const sales = { __name__: 'sales' };
const replace = 'shop:total --replace --yes';

async function withRule(t: TestContext, expr: string): Promise<PastNode> {
  const node = await PastNode.start(t);
  await node.setRules({ record: total.__name__, expr });
  return node;
}

async function assertReplaced(node: PastNode, ...expected: string[]): Promise<string> {
  const { isOk, output } = await node.backfill(replace);
  assert.ok(isOk, output);
  assert.deepEqual(await node.history(total.__name__), expected);
  return output;
}

async function assertRefused(node: PastNode, reason: RegExp, words = replace): Promise<void> {
  const before = await node.history(total.__name__);
  const { isOk, output } = await node.backfill(words);
  assert.match(output, reason);
  assert.ok(!isOk);
  assert.deepEqual(await node.history(total.__name__), before);
}

test('hours without raw samples keep their history, and the preview says so', async (t) => {
  const node = await withRule(t, 'sum(last_over_time(sales[1h]))');
  await node.write(total, 9);
  await node.write(sales, 1, 100, 150);
  await node.write(sales, 2, 200);
  await assertRefused(
    node,
    /deletes about 8\d samples of 1 series.*\n {2}15\d samples of 1 series stay[^]*add --yes/,
    'shop:total --replace',
  );
  // The first hour of raw samples may lack its beginning.
  await assertReplaced(node, '{} 101×9 49×1 51×9 39×2');
});

test('a series whose raw samples were never sent keeps its history', async (t) => {
  const node = await withRule(t, 'sum by (till) (last_over_time(sales[1h]))');
  for (const till of ['1', '2']) await node.write({ ...total, till }, 9);
  await node.write({ ...total, till: '2', site: 'south' }, 9);
  await node.write({ ...sales, till: '1' }, 1);
  await assertReplaced(node, '{site="south",till="2"} 240×9', '{till="1"} 240×1', '{till="2"} 240×9');
});

test('series with other labels give way to the results', async (t) => {
  const node = await withRule(t, 'sum by (shop) (last_over_time(sales[1h]))');
  await node.write({ ...total, till: '1' }, 9);
  await node.write({ ...total, shop: 'a', site: 'north' }, 9);
  await node.write({ ...sales, shop: 'a', till: '1' }, 1);
  await assertReplaced(node, '{shop="a"} 240×1');
});

test('series that began and ended at different times need one delete', async (t) => {
  const node = await withRule(t, 'sum by (pod) (last_over_time(sales[1h]))');
  await node.write({ ...sales, pod: 'lasting' }, 1);
  for (let pod = 10; pod < 40; pod++) {
    await node.write({ ...total, pod: `${pod}` }, 9, pod, pod + 4);
    await node.write({ ...sales, pod: `${pod}` }, 1, pod, pod + 3);
  }
  const pods = Array.from({ length: 30 }, (_, i) => `{pod="${10 + i}"} 3×1`);
  await assertReplaced(node, ...pods, '{pod="lasting"} 240×1');
});

test('a result that no sample stands behind replaces nothing', async (t) => {
  const node = await withRule(t, 'sum(sum_over_time(sales[10h])) or vector(0)');
  await node.write(total, 99);
  await node.write(sales, 1, 200);
  await assertReplaced(node, '{} 210×99 30×10');
});

test('the time before the retention of any source stays, though the other sources give a result', async (t) => {
  const node = await withRule(t, 'sum(last_over_time(sales[1h]))');
  await node.write(total, 9);
  for (const env of ['prod', 'test']) await node.write({ ...sales, env }, 1);
  await node.set('limits', { retention: [{ match: '{__name__="sales",env="test"}', keep: '3d' }] });
  await node.write({ __name__: 'now' }, 1, hoursCount + 2, hoursCount + 3);
  await until(async () => !(await node.history('sales')).every((text) => text.includes('240×')), 'samples are hidden');
  const { output } = await node.backfill(replace);
  assert.match(output, /retention of \{__name__="sales", env="test"\} may have removed what the rule reads/);
  assert.match((await node.history(total.__name__)).join(), /^\{\} 17[0-4]×9 (6[6-9]|70)×2$/);
  await node.setRules({ record: total.__name__, expr: 'sum(last_over_time(sales{env!="test"}[1h]))' });
  await assertReplaced(node, '{} 240×1');
});

test('an expression that fails for a part of the past changes nothing there', async (t) => {
  const node = await withRule(t, 'sum(last_over_time(sales[1h]) * on () last_over_time(price[1h]))');
  await node.write(total, 9);
  await node.write(sales, 1);
  await node.write({ __name__: 'price', list: 'old' }, 1);
  await node.write({ __name__: 'price', list: 'new' }, 1, 200);
  assert.match((await node.backfill(replace)).output, /RULE_FAILED: 40 evaluations failed[^]*duplicate series/);
  assert.deepEqual(await node.history(total.__name__), ['{} 200×1 40×9']);
});

test('a limit of series shows before anything is deleted', async (t) => {
  const node = await withRule(t, 'sum by (pod) (last_over_time(sales[1h]))');
  await node.write(total, 9);
  for (let pod = 0; pod < 40; pod++) await node.write({ ...sales, pod: `${pod}` }, 1, pod, pod + 1);
  await node.set('limits', { metrics: { 'shop:total': 5 } });
  const { isOk, output } = await node.backfill(replace);
  assert.match(output, /RULE_FAILED.*limit/);
  assert.ok(!isOk);
  assert.ok((await node.history(total.__name__)).includes('{} 240×9'));
});

test('results that the node would drop replace nothing', async (t) => {
  const node = await withRule(t, 'sum(last_over_time(sales[1h]))');
  await node.write(total, 9);
  await node.write(sales, 1);
  await node.set('limits', { drop: ['{__name__="shop:total"}'] });
  await assertReplaced(node, '{} 240×9');
});

test('a rule that reads its own results, and results that are too scattered, are refused', async (t) => {
  const node = await withRule(t, 'sum(last_over_time(sales[1h])) or last_over_time(shop:total[2h])');
  await node.write(total, 9);
  await node.write(sales, 1);
  await assertRefused(node, /may read its own results/);
  await node.setRules({ record: total.__name__, expr: 'sum(last_over_time(sales[1h])) and hour() % 10 < 5' });
  await assertRefused(node, /alternate too often/);
});
