// A backfill gives the history that the running rule would have had, and doubles none.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs } from '../../src/base/index.ts';
import { PastNode } from './backfill-support.ts';

const sales = { __name__: 'sales' };
const hourly = 'last_over_time(sales[1h])';

async function assertFilled(node: PastNode, words: string): Promise<void> {
  const { isOk, output } = await node.backfill(words);
  assert.ok(isOk, output);
}

for (const [origin, extra] of [
  ['external labels', [{ site: 'north' }]],
  ['the labels of several sites', [{ site: 'north' }, { site: 'south' }]],
] as const) {
  test(`a history with ${origin} is not doubled, and a rule that keeps them continues it`, async (t) => {
    const node = await PastNode.start(t);
    for (const labels of extra) {
      await node.write({ ...sales, ...labels }, 1);
      await node.write({ __name__: 'shop:total', ...labels }, 9, 0, 200);
    }
    const before = await node.history('shop:total');
    await node.setRules({ record: 'shop:total', expr: `sum(${hourly})` });
    const { isOk, output } = await node.backfill('shop:total');
    assert.match(output, /site="north".* is stored, so sums would count both.*give the rule its labels/);
    assert.deepEqual([isOk, await node.history('shop:total')], [false, before]);
    await node.setRules({ record: 'shop:total', expr: `sum by (site) (${hourly})` });
    await assertFilled(node, 'shop:total');
    assert.deepEqual(
      await node.history('shop:total'),
      before.map((text) => `${text} 40×1`),
    );
  });
}

test('rules of one name with different labels are no doubles of each other, but their history with external labels is', async (t) => {
  const node = await PastNode.start(t);
  await node.write(sales, 1);
  const rule = { record: 'shop:total', expr: `sum(${hourly})` };
  await node.setRules(rule, { ...rule, labels: { kind: 'net' } });
  await assertFilled(node, 'shop:total');
  assert.deepEqual((await node.history('shop:total')).sort(), ['{kind="net"} 240×1', '{} 240×1']);
  await node.set('global', { external_labels: { site: 'north' } });
  await node.write({ __name__: 'shop:other', site: 'north' }, 9);
  await node.setRules({ ...rule, record: 'shop:other' }, { ...rule, record: 'shop:other', labels: { kind: 'net' } });
  assert.match((await node.backfill('shop:other')).output, /sums would count both/);
});

test('a running total reads its own result of the slot before', async (t) => {
  const node = await PastNode.start(t);
  await node.write(sales, 1, 0, 5);
  await node.setRules({
    record: 'total',
    expr: `(sum(last_over_time(total[2h])) or vector(0)) + (sum(${hourly}) or vector(0))`,
  });
  for (let run = 0; run < 2; run++) {
    await assertFilled(node, 'total');
    assert.deepEqual(await node.history('total'), ['{} 1×1 1×2 1×3 1×4 236×5']);
  }
});

test('rules that read each other are evaluated in turn, and a rule that reads them after them', async (t) => {
  const node = await PastNode.start(t);
  await node.write(sales, 1, 0, 3);
  await node.setRules(
    { record: 'ping', expr: `(sum(last_over_time(pong[2h])) or vector(0)) + sum(${hourly})` },
    { record: 'pong', expr: '2 * ping' },
    { record: 'echo', expr: '10 * pong' },
  );
  await assertFilled(node, 'echo pong');
  assert.deepEqual(await node.history('ping'), ['{} 1×1 1×3 1×7']);
  assert.deepEqual(await node.history('echo'), ['{} 1×20 1×60 1×140']);
  assert.match((await node.backfill('ping --replace --yes')).output, /may read its own results/);
});

test('@ start() and @ end() mean the slot', async (t) => {
  const node = await PastNode.start(t);
  await node.write(sales, 1, 0, 100);
  await node.write(sales, 2, 100);
  await node.setRules({
    record: 'total',
    expr: 'sum(last_over_time(sales[1h] @ start()) + last_over_time(sales[1h] @ end()))',
  });
  await assertFilled(node, 'total');
  assert.deepEqual(await node.history('total'), ['{} 100×2 140×4']);
});

test('slots that fail are listed, and the other slots and rules are stored', async (t) => {
  const node = await PastNode.start(t);
  await node.write(sales, 1);
  await node.write({ __name__: 'price', list: 'old' }, 1, 0, 153);
  await node.write({ __name__: 'price', list: 'new' }, 2, 150);
  await node.setRules(
    { record: 'joined', expr: `sum(${hourly} * on () last_over_time(price[1h]))` },
    { record: 'equal', expr: 'last_over_time(price[1h])', labels: { list: 'any' } },
    { record: 'plain', expr: `sum(${hourly})` },
  );
  const { isOk, output } = await node.backfill('joined equal plain');
  const [from, to] = [150, 152].map(
    (hour) => `${new Date(node.startMs + hour * hourMs).toISOString().slice(0, 13)}\\S+`,
  );
  assert.match(output, /RULE_FAILED: 6 evaluations failed/);
  assert.match(output, new RegExp(`joined, ${from} to ${to}: .*duplicate series`));
  assert.match(output, new RegExp(`equal, ${from} to ${to}: .*same labelset`));
  assert.ok(!isOk);
  assert.deepEqual(await node.history('joined'), ['{} 150×1 87×2']);
  assert.deepEqual(await node.history('plain'), ['{} 240×1']);
});

test('a range that ends in the future is done at the present, so a caller whose clock is ahead does not ask for ever', async (t) => {
  const node = await PastNode.start(t);
  await node.setRules({ record: 'shop:total', expr: `sum(${hourly})` });
  const startMs = Date.now() - 2 * hourMs;
  const endMs = Date.now() + 24 * hourMs;
  const body = new URLSearchParams({ rule: 'shop:total', start: `${startMs / 1000}`, end: `${endMs / 1000}` });
  const answer = await fetch(`${node.url}/api/v1/rules/backfill`, { method: 'POST', body });
  const { data } = (await answer.json()) as { data: { nextMs: number } };
  assert.ok(data.nextMs > endMs);
});
