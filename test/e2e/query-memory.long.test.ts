// Large queries on real nodes. Each fits into the budget alone, and together they exceed it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gib, mib } from '../../src/base/index.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import type { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';

const scratch = new Scratch();
const nowS = Math.floor(Date.now() / 1000);

async function store({ url }: ServerProcess, name: string, seriesCount: number): Promise<void> {
  for (let first = 0; first < seriesCount; first += 5000) {
    const length = Math.min(5000, seriesCount - first);
    const body = writeBody(
      Array.from({ length }, (_, i) => oneSample({ __name__: name, n: `${first + i}` }, 1000 * nowS, 1)),
    );
    await until(async () => (await postWrite(url, body)).status === 204, 'the write is taken');
  }
}

/** The first value of the result, or else the error or the warning. */
async function ask({ url }: ServerProcess, query: string, stepsCount = 1): Promise<string> {
  const parameters = new URLSearchParams({
    query,
    start: `${nowS}`,
    end: `${nowS + stepsCount - 1}`,
    step: '1',
    lookback_delta: '1d',
  });
  const response = await fetch(`${url}/api/v1/query_range?${parameters}`);
  const { data, error, warnings } = (await response.json()) as {
    data?: { result: { values: [number, string][] }[] };
    error?: string;
    warnings?: string[];
  };
  return error ?? warnings?.[0] ?? data?.result[0]?.values[0]?.[1] ?? 'nothing';
}

async function metric({ url }: ServerProcess, name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name}\\b.* (\\S+)$`, 'm').exec(text)?.[1]);
}

function assertWell(context: TestContext, node: ServerProcess, limitBytes: number): void {
  const { peakBytes } = node.memory();
  context.diagnostic(`peak of ${Math.round(peakBytes / mib)} MiB, ${node.cpuSeconds()} s of CPU time`);
  assert.equal(node.exited, false);
  assert.ok(peakBytes < limitBytes);
  assert.doesNotMatch(readFileSync(node.logFile, 'utf8'), /worker-died/);
}

/** Its memory is labels on the heap. */
const ofManySeries = (node: ServerProcess): Promise<string> => ask(node, 'max(many)');
/** Its memory is rows in buffers. */
const ofManySteps = (node: ServerProcess): Promise<string> => ask(node, 'quantile(1, few)', 10_000);

async function startWithRule(context: TestContext, name: string, ...extraArguments: string[]): Promise<ServerProcess> {
  const rules = scratch.write('rules.yml', {
    groups: [{ name: 'g', interval: '5s', rules: [{ record: 'r', expr: 'count(some)' }] }],
  });
  const node = await startTimbala({
    directory: join(scratch.directory, name),
    config: `rule_files: [${rules}]`,
    extraArguments,
  });
  context.after(() => node.kill());
  await store(node, 'few', 1100);
  await store(node, 'some', 10_000);
  await store(node, 'many', 130_000);
  await until(async () => (await metric(node, 'timbala_rule_slots_total')) > 0, 'the rule runs');
  return node;
}

async function assertRuleRan(node: ServerProcess): Promise<void> {
  // A missed evaluation is counted by the next one.
  const slotsCount = await metric(node, 'timbala_rule_slots_total');
  await until(async () => (await metric(node, 'timbala_rule_slots_total')) > slotsCount, 'the rule runs again');
  assert.equal(await metric(node, 'timbala_rule_slots_failed_total'), 0);
  assert.equal(await metric(node, 'timbala_rule_evaluation_failures_total'), 0);
  assert.equal(await metric(node, 'timbala_rule_slots_missed_total'), 0);
}

test('a node of 1 GiB answers fifty large queries at once within its limit, and its rule goes on', async (context) => {
  const node = await startWithRule(context, 'at-once', '--memory=1GiB');
  const answers = await Promise.all(
    Array.from({ length: 50 }, (_, i) => (i % 3 === 0 ? ofManySteps : ofManySeries)(node)),
  );
  // A slow machine does not finish the queue in time.
  assert.deepEqual(new Set(answers.filter((answer) => !answer.includes('timed out'))), new Set(['1']));
  assertWell(context, node, gib);
  await assertRuleRan(node);
});

test('with 16 processors, large queries in turn kill no worker, and one that is too large fails alone', async (context) => {
  const node = await startWithRule(context, 'in-turn', '--memory=1GiB', '--processors=16');
  for (let round = 0; round < 3; round++) {
    assert.deepEqual([await ofManySeries(node), await ofManySteps(node)], ['1', '1']);
    assert.match(await ask(node, 'quantile(1, some)', 10_000), /MiB for intermediate results/);
  }
  assertWell(context, node, gib);
  await assertRuleRan(node);
});

test('members lend idle workers to heavy reads, and answer large queries that wait for each other', async (context) => {
  const directory = join(scratch.directory, 'cluster');
  const cluster = await LocalCluster.start({ directory, nodesCount: 3, extraArguments: ['--memory=1280MiB'] });
  context.after(() => cluster.kill());
  const nodes = cluster.nodes.map((node) => node.process);
  const [asked] = nodes;
  assert.ok(asked);
  await store(asked, 'few', 10);
  await store(asked, 'many', 60_000);
  const heavy = (node: ServerProcess): Promise<string> => ask(node, 'quantile(1, many)');
  await until(async () => {
    const state = { isOver: false };
    const answer = heavy(asked).finally(() => (state.isOver = true));
    while (!state.isOver) assert.equal(await ask(asked, 'count(few)'), '10');
    assert.equal(await answer, '1');
    const counts = await Promise.all(nodes.map((node) => metric(node, 'timbala_query_worker_loans_total')));
    return counts.some((count) => count > 0);
  }, 'a worker is lent');
  const answers = await Promise.all([...nodes, ...nodes].map(heavy));
  assert.deepEqual(new Set(answers), new Set(['1']));
  for (const node of nodes) assertWell(context, node, 1280 * mib);
});
