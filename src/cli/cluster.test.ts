import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { hourMs, yearMs } from '../base/index.ts';
import type { ClusterCommand } from './cluster-arguments.ts';
import { runClusterCommand, statusText } from './cluster.ts';

const member = {
  address: 'a:7947',
  store: 's',
  state: 'active',
  zone: '',
  weight: 1_000,
  isSelf: false,
  mayHoldAlone: false,
} as const;
const run = (command: ClusterCommand, timeoutMs?: number): Promise<string> =>
  runClusterCommand(command, assert.fail, timeoutMs);
const nobody = { members: [], losses: [], underWay: [], gossip: [], connections: [] };

test('the status begins with its verdict, and lists members, work in progress, and lost stores', () => {
  const text = statusText({
    ...nobody,
    name: 'a:7946',
    state: 'active',
    isReady: true,
    clusterId: 'c1',
    retentionMs: 2 * yearMs,
    marks: { marksCount: 7, pairsCount: 7, partitionsCount: 0, dueCount: 3 },
    copyBytesPerSecondMax: 1,
    partitions: { owned: 100, held: 40, foreign: 0, delivered: 0 },
    members: [
      { ...member, name: 'a:7946', isSelf: true, isAlive: true },
      { ...member, name: 'b', zone: 'z', isAlive: false },
      { ...member, name: 'c', isAlive: undefined },
    ],
    tolerance: { level: 'none', text: 'The cluster cannot lose another node: b does not respond.' },
    losses: [{ store: 's9', node: 'b', isRemoved: false, waitsFor: ['b'], isHealed: false }],
    underWay: ['a repair backlog of 7 waits for b, which does not respond'],
  });
  assert.deepEqual(text.split('\n'), [
    'The cluster cannot lose another node: b does not respond.',
    '',
    'node      a:7946: active',
    'cluster   c1',
    'retention 730 days, unless "keep" in the limits is shorter',
    'repair    backlog 3 (7 including recent writes, which are compared later)',
    '',
    'NODE      STATE   GOSSIP   ZONE  PEER ADDRESS',
    'a:7946 *  active  alive    -     a:7947',
    'b         active  dead?    z     a:7947',
    'c         active  unknown  -     a:7947',
    '',
    '- a repair backlog of 7 waits for b, which does not respond',
    'The samples of 1 lost data directory are not fully replicated yet, so another failure could lose data',
    '',
  ]);
});

test('a node whose store is no longer a member gets advice, and a short retention is shown in hours', () => {
  const page = { ...nobody, name: 'n', isReady: false, retentionMs: 2 * hourMs };
  const partitions = { owned: 0, held: 5, foreign: 5, delivered: 0 };
  assert.match(
    statusText({ ...page, state: 'removed', partitions }),
    /retention 2 hours[^]*still sends 5 partitions to other nodes/,
  );
  assert.match(
    statusText({ ...page, state: 'replaced', partitions: { ...partitions, held: 0 } }),
    /holds no data any more/,
  );
  assert.match(statusText({ ...page, state: 'left' }), /delete its data directory/);
  assert.doesNotMatch(statusText({ ...page, state: 'leaving', partitions }), /delete/);
});

test('a single node, and a node that looks for its cluster, are shown as such', () => {
  assert.match(statusText({ ...nobody, name: '', state: 'standalone', isReady: true }), /is not in a cluster/);
  const searching = statusText({ ...nobody, name: 'n', state: 'searching', isReady: false, underWay: ['it looks'] });
  assert.match(searching, /n: searching, not ready\n\n- it looks\n/);
});

test('a refusal is shown with its text, and an unreachable node with its address', async () => {
  const server = createServer((request, response) => {
    response.statusCode = 422;
    response.end(JSON.stringify({ status: 'error', error: `CLUSTER_ALIVE: ${request.method} ${request.url}` }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const httpAddress = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const command = { kind: 'cluster', action: 'remove', node: 'a:1', httpAddress, isForced: false } as const;
  await assert.rejects(run(command), {
    message: 'CLUSTER_REFUSED: CLUSTER_ALIVE: POST /api/v1/admin/cluster/remove?node=a%3A1',
  });
  await new Promise((resolve) => server.close(resolve));
  await assert.rejects(run(command), /CLUSTER_NOT_REACHED: .*ECONNREFUSED.*--http-addr/);
});

test('a node that does not answer and another kind of server give different errors', async () => {
  const server = createServer((request, response) => {
    if (!request.url?.includes('/admin/')) response.end('<html>welcome</html>');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const httpAddress = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const command = { kind: 'cluster', node: '', httpAddress, isForced: false } as const;
  await assert.rejects(run({ ...command, action: 'status' }), /CLUSTER_REFUSED: .* is not a Timbala node/);
  await assert.rejects(run({ ...command, action: 'decommission' }, 50), /CLUSTER_NOT_REACHED: .*timeout.*--http-addr/);
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

test('a URL may have HTTPS, a path, and a log-in', async () => {
  const seen: (string | undefined)[] = [];
  const server = createServer(({ url, headers }, response) => {
    seen.push(url, headers.authorization);
    response.end(JSON.stringify({ data: { warnings: [] } }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const command = { kind: 'cluster', action: 'remove', node: 'a:1', isForced: false } as const;
  await run({ ...command, httpAddress: `http://alice:p%40ss%3A%C3%A4@127.0.0.1:${port}/timbala/` });
  const credentials = Buffer.from('alice:p@ss:ä').toString('base64');
  const expected = ['room', 'remove'].map((end) => [
    `/timbala/api/v1/admin/cluster/${end}?node=a%3A1`,
    `Basic ${credentials}`,
  ]);
  assert.deepEqual(seen, expected.flat());
  await new Promise((resolve) => server.close(resolve));
  const secret = run({ ...command, httpAddress: 'alice:se%cret@127.0.0.1:1' });
  await assert.rejects(secret, ({ message }: Error) => /neither HOST:PORT/.test(message) && !message.includes('cret'));
});

test('warnings about the room come before the change', async (t) => {
  const events: string[] = [];
  const server = createServer(({ method, url = '' }, response) => {
    if (method === 'POST') events.push(url.replace('/api/v1/admin/cluster/', ''));
    response.end(JSON.stringify({ data: { warnings: ['The disk of b would fill.'] } }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const httpAddress = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const command = { kind: 'cluster', action: 'decommission', node: '', httpAddress, isForced: false } as const;
  await runClusterCommand({ ...command, allowsFullDisk: true }, (text) => events.push(text));
  assert.deepEqual(events, ['The disk of b would fill.\n', 'decommission?force=false&allow_full_disk=true']);
});

test('may-stop waits for a yes, gives the reason for a no, and takes no other answer for one', async () => {
  const members = ['a', 'b', 'c'].map((name) => ({ ...member, name, isSelf: name === 'a', presence: 'here' }));
  const tolerance = { level: 'none', text: 'No node may fail: b is being rebuilt.' };
  let answers: string[] = [];
  const server = createServer(({ url }, response) => {
    if (url === '/-/may-stop') response.end(answers.shift() ?? 'Not Found\n');
    else response.end(JSON.stringify({ data: { state: 'active', members, tolerance, problems: [] } }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const httpAddress = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const command = { kind: 'cluster', action: 'may-stop', node: '', httpAddress, isForced: false } as const;
  const needed = /CLUSTER_NEEDS_NODE: do not stop .* No node may fail: b is being rebuilt\.$/;
  try {
    answers = ['no\n', 'no\n', 'yes\n'];
    await assert.rejects(run(command), needed);
    assert.match(await run({ ...command, waitMs: hourMs }), /may stop/);
    await assert.rejects(run(command), /CLUSTER_NOT_REACHED.*Not Found/);
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
  await assert.rejects(run({ ...command, waitMs: hourMs }), /CLUSTER_NOT_REACHED/);
});
