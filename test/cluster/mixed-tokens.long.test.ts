// A token that one member would refuse is of no use behind a load balancer, and limits that it can't read would lift all others there.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { MemberCoverage } from '../../src/api/index.ts';
import { until } from '../fixtures/server/node.ts';
import { newToken, tokenCommand } from '../fixtures/server/tokens.ts';
import { release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { Client } from '../tenants/support.ts';

test('tokens, max_sample_age and the queries of other members come only when every member is upgraded', async (t) => {
  const [directory, ports] = [temporaryDirectory('mixed-tokens'), await freePorts(2)];
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const nodes: LocalNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())).then(() => removeDirectory(directory)));
  const start = async (index: number, checkout?: string): Promise<LocalNode> => {
    const own = { label: `${index}`, directory: join(directory, `${index}`), gossipPort: ports[index] ?? 0 };
    const node = await LocalNode.prepare({ ...own, peers, checkout });
    nodes.push(node);
    await node.spawn();
    await node.ready(300_000);
    return node;
  };
  const [{ url }, older] = await Promise.all([start(0), start(1, release('0.8.0'))]);
  const create = (): Promise<string> => newToken(url, undefined, 'sender', '--role=write').catch(String);
  await until(async () => !(await create()).includes('DOCUMENTS_UNAVAILABLE'), 'both members are active');
  assert.match(await create(), new RegExp(`TOKENS_UNAVAILABLE: ${older.gossipAddress} .* upgraded`));
  const client = new Client(url);
  const closePast = () => client.setDocument('limits', { max_sample_age: '30d' });
  const coverage = () => client.data<MemberCoverage>('status/active_queries');
  assert.match((await closePast()).text, new RegExp(`${older.gossipAddress} would refuse limits with max_sample_age`));
  assert.deepEqual((await coverage()).unaskedNodes, [older.gossipAddress]);
  await older.stop();
  await start(1);
  await until(async () => (await create()).startsWith('timbala_'), 'the token is created');
  assert.equal((await closePast()).status, 200);
  await until(async () => (await coverage()).isComplete, 'Activity covers both members');
  await newToken(url, undefined, 'history', '--role=import,write,read');
  assert.match(await tokenCommand(url, undefined, 'list', '--yaml'), /"history".*"roles": \[ "read", "write" \]/);
});
