// Nodes whose --peers name no other node. They work alone or report that they can't, and work after a correction of the
// option.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import {
  clusterStatusOf,
  isReady,
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
} from '../fixtures/server/node.ts';
import { freeAddress } from '../support/ports.ts';

const running = new Set<TestNode>();
// The clock's timers do not keep a process alive.
const keepAlive = setInterval(() => undefined, 100);

after(async () => {
  clearInterval(keepAlive);
  await Promise.all([...running].map(({ node }) => node.close()));
});

async function start(address: string, peers: string, disk = new SimDisk()): Promise<TestNode> {
  const node = await startTestNode(disk, { 'gossip-bind-addr': address, peers });
  running.add(node);
  return node;
}

async function stop(node: TestNode): Promise<SimDisk> {
  running.delete(node);
  await node.node.close();
  return node.disk;
}

const write = async ({ url }: TestNode, name: string): Promise<number> =>
  (await postWrite(url, writeBody([oneSample({ __name__: name }, Date.now(), 7)]))).status;

/** The result of a query, and whether it has warnings. */
async function find({ url }: TestNode, name: string): Promise<unknown> {
  const response = await fetch(`${url}/api/v1/query?query=${name}`);
  const { data, warnings } = (await response.json()) as {
    data: { result: { value: [number, string] }[] };
    warnings?: string[];
  };
  return [data.result[0]?.value[1], warnings];
}

test('a node whose --peers name only itself works alone, reports it, and later joins with its data', async () => {
  const address = await freeAddress();
  const loneAddress = await freeAddress();
  const mistaken = await start(address, address);
  await until(() => isReady(mistaken), 'it is ready');
  assert.equal(await write(mistaken, 'early'), 204);
  assert.deepEqual(await find(mistaken, 'early'), ['7', undefined]);
  const { underWay } = await clusterStatusOf(mistaken);
  assert.match(underWay.join(), /--peers names only this node.*works alone/);

  const first = await freeAddress();
  const second = await freeAddress();
  const names = `${first},${second}`;
  const others = await Promise.all([start(first, names), start(second, names)]);
  await until(async () => (await Promise.all(others.map(isReady))).every(Boolean), 'the right cluster');
  await until(() => mistaken.log.infos.some(({ event }) => event === 'cluster-alone'), 'the log tells it');
  const corrected = await start(address, names, await stop(mistaken));
  await until(() => isReady(corrected), 'it has joined');
  const [other] = others;
  const { clusterId, members } = await clusterStatusOf(other);
  assert.equal((await clusterStatusOf(corrected)).clusterId, clusterId);
  assert.equal(members.length, 3);
  assert.deepEqual(await find(other, 'early'), ['7', undefined]);

  // A node that is meant to be alone stays alone, and reports it as long as it runs.
  const single = await start(loneAddress, '');
  await until(() => isReady(single), 'it is ready');
  assert.equal(await write(single, 'kept'), 204);
  const apart = await start(loneAddress, names, await stop(single));
  await until(() => isReady(apart), 'it is ready again');
  assert.match((await clusterStatusOf(apart)).underWay.join(), /they stay apart; take the peer out of --peers/);
  assert.deepEqual(await find(apart, 'kept'), ['7', undefined]);
  await Promise.all([apart, corrected, ...others].map(stop));
});

test('a node whose --peers lead only to itself is not ready, lists them, and forms a cluster with a later node', async () => {
  const address = await freeAddress();
  // The node's own address, but in another form: this name may belong to other nodes later.
  const waiting = await start(address, address.replace('127.0.0.1', 'localhost'));
  const says = async (): Promise<boolean> =>
    /--peers leads only to this node/.test((await clusterStatusOf(waiting)).underWay.join());
  await until(says, 'the status names --peers');
  assert.ok(!(await isReady(waiting)));
  assert.equal(await write(waiting, 'refused'), 503);
  const other = await start(await freeAddress(), address);
  await until(async () => (await isReady(waiting)) && (await isReady(other)), 'both are ready');
  assert.equal(await write(waiting, 'taken'), 204);
  assert.deepEqual(await find(other, 'taken'), ['7', undefined]);
  await Promise.all([waiting, other].map(stop));
});
