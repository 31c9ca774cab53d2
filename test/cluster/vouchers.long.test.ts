// On real members, a large query that begins after an acknowledgement finds those samples, whichever owner it asks. Each member gets an
// aggregation and a read of samples. The tests build on each other.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Containers, containersMetric } from '../../bench/load/containers.ts';
import { send } from '../../bench/load/sender.ts';
import { metricOf } from '../../bench/node-calls.ts';
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi, type VectorEntry } from '../support/prometheus-api.ts';
import { AgedClock } from './aged-clock.ts';

/** So many that their labels alone make a read large. */
const seriesCount = 2500;
const containers = new Containers(seriesCount);
const clock = new AgedClock(10 * minuteMs);
const directory = temporaryDirectory('vouchers');
/** The times of all acknowledged writes. */
const writtenMs: number[] = [];
let cluster: LocalCluster;
let coordinator: LocalNode;
let owner: LocalNode;

interface Explained {
  readonly result: readonly VectorEntry[];
  readonly explain: { readonly reads: readonly { way: string; outcome: string; reason?: string }[] };
}

async function write(): Promise<void> {
  const timeMs = clock.nowMs();
  await send(coordinator.url, [...containers.bodies([timeMs], seriesCount)]);
  writtenMs.push(timeMs);
}

/**
 * Demands all samples of the last writes. With two of them, the read is large also for a member that has missed the last one. Resolves with
 * the reasons why reads have not asked one owner, where `complete` stands for none.
 */
async function find(writesCount = 2): Promise<Set<string>> {
  const fromMs = writtenMs.at(-writesCount) ?? 0;
  const timeMs = writtenMs.at(-1) ?? 0;
  const selector = `count_over_time(${containersMetric}[${timeMs - fromMs + 1}ms])`;
  const ask = async ({ url, label }: LocalNode, query: string): Promise<string[]> => {
    const form = { query, time: `${timeMs / secondMs}`, explain: 'true' };
    const { data, error, warnings } = await new PrometheusApi(url).call<Explained>('query', form);
    const reads = data?.explain.reads ?? [];
    const told = `${query} at ${label}: ${error ?? JSON.stringify(reads)}`;
    assert.deepEqual([data?.result[0]?.value[1], warnings], [`${writesCount * seriesCount}`, undefined], told);
    return reads.filter(({ way }) => way === 'one_owner').map(({ outcome, reason }) => reason ?? outcome);
  };
  const queries = [`sum(${selector})`, `sum(${selector} unless vector(0))`];
  const asked = cluster.running.flatMap((node) => queries.map((query) => ask(node, query)));
  return new Set((await Promise.all(asked)).flat());
}

async function untilOneOwnerSuffices(): Promise<void> {
  await until(async () => [...(await write().then(() => find()))].join() === 'complete', 'all reads ask one owner');
}

async function restart(node: LocalNode): Promise<void> {
  await node.spawn();
  await node.ready();
}

/** Finds samples that an owner has missed, until all members are heard and say so. */
async function findUntilTold(): Promise<void> {
  const isTold = (reason: string): boolean => ['recent_change', 'write_missed'].includes(reason);
  await until(async () => [...(await find())].every(isTold), 'all reads have vouchers that leave out the samples');
}

const signal = (node: LocalNode, name: NodeJS.Signals): boolean => process.kill(node.process.pid, name);

before(async () => {
  const environment = clock.environmentIn(directory);
  cluster = await LocalCluster.start({ directory, nodesCount: 4, environment, extraArguments: ['--memory=1GiB'] });
  coordinator = present(cluster.nodes[0], 'a member');
  owner = present(cluster.nodes[1], 'a member');
  await clock.leap();
});

after(async () => {
  await cluster.kill();
  removeDirectory(directory);
});

test('in a calm cluster, large reads ask one owner', async () => {
  await write();
  await untilOneOwnerSuffices();
  assert.ok((await metricOf([owner.url], 'timbala_cluster_read_vouched_total')) >= 2);
});

test('an owner is slow', async () => {
  for (const stoppedMs of [20, 60, 150, 400, 1500]) {
    signal(owner, 'SIGSTOP');
    await write();
    await Promise.all([find(), sleep(stoppedMs).then(() => signal(owner, 'SIGCONT'))]);
  }
  await untilOneOwnerSuffices();
});

test('an owner is killed, and returns without the samples', async () => {
  await owner.kill();
  await write();
  assert.deepEqual(await find(), new Set(['member_failed']));
  await restart(owner);
  await findUntilTold();
  const page = await (await fetch(`${owner.url}/metrics`)).text();
  assert.match(page, /^timbala_cluster_read_fallbacks_total\{reason="(recent_change|write_missed)"\} [1-9]/m);
  await untilOneOwnerSuffices();
});

test('the coordinator is killed before its last owner has stored the write', async () => {
  signal(owner, 'SIGSTOP');
  await write().finally(() => coordinator.kill().then(() => signal(owner, 'SIGCONT')));
  await find();
  await restart(coordinator);
  await findUntilTold();
  await untilOneOwnerSuffices();
});

test('an owner is wiped', async () => {
  await owner.kill();
  await write();
  removeDirectory(join(owner.directory, 'data'));
  await restart(owner);
  await find(writtenMs.length);
  await write();
  await find(writtenMs.length);
  await untilOneOwnerSuffices();
  await find(writtenMs.length);
});
