// Requests that are under way when their credential ends, at a whole node and at a member that returns.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { TestCluster } from '../../../test/fixtures/server/cluster.ts';
import {
  isReady,
  newKeyFile,
  postWrite,
  startTestNode,
  until,
  writeBody,
  writeHeaders,
} from '../../../test/fixtures/server/node.ts';
import { bearer, keyHeaders, newToken, tokenCommand } from '../../../test/fixtures/server/tokens.ts';
import { freePorts } from '../../../test/support/ports.ts';
import { SeededRandom } from '../../base/index.ts';
import { encodeReadRequest, wrapSnappy } from '../../wire/index.ts';

const key = newKeyFile();
const form = { 'content-type': 'application/x-www-form-urlencoded' };

/** Sends all but the last byte, and waits until the node has admitted the request. The result sends the rest. */
async function begin(url: string, headers: object, body: Uint8Array): Promise<() => Promise<IncomingMessage>> {
  const sent = httpRequest(url, {
    method: 'POST',
    headers: { ...headers, 'content-length': body.length, expect: '100-continue' },
  });
  const response = once(sent, 'response');
  await once(sent, 'continue');
  sent.write(body.subarray(0, -1));
  return async () => (sent.end(body.subarray(-1)), (await response)[0] as IncomingMessage);
}

test('a revocation ends the deletes and writes that are still arriving, and a remote read that is being sent', async (t) => {
  const { node, url, log } = await startTestNode(undefined, { 'key-file': key });
  t.after(() => node.close());
  await node.ready;
  const script = bearer(await newToken(url, key, 'script', '--role=admin'));
  const random = new SeededRandom(1);
  const endMs = Date.now();
  const timestampsMs = Array.from({ length: 10_000 }, (_, i) => endMs - 1e6 + i * 100);
  const seriesOf = (host: number) =>
    writeBody([
      {
        labels: ['__name__', 'load', 'host', `${host}`],
        timestampsMs,
        values: Float64Array.from(timestampsMs, () => random.float()),
      },
    ]);
  // Their chunks are more than the buffers of a socket take.
  const seriesCount = 300;
  for (let host = 0; host < seriesCount; host++) await postWrite(url, seriesOf(host), { ...writeHeaders, ...script });

  const asked = encodeReadRequest(
    [{ startMs: 0, endMs, matchers: [{ name: 'host', operator: '=~', value: '.+' }] }],
    'chunks',
  );
  const reading = await (await begin(`${url}/api/v1/read`, { ...writeHeaders, ...script }, wrapSnappy(asked)))();
  const arriving = [
    await begin(`${url}/api/v1/admin/tsdb/delete_series`, { ...form, ...script }, Buffer.from('match[]=load')),
    await begin(`${url}/api/v1/write`, { ...writeHeaders, ...script }, seriesOf(seriesCount)),
  ];
  // It revokes itself, and still learns that this has worked.
  const revoked = await fetch(`${url}/api/v1/admin/tokens/revoke?name=script`, { method: 'POST', headers: script });
  assert.deepEqual([reading.statusCode, revoked.status], [200, 200]);

  await assert.rejects(text(reading), /aborted/);
  const responses = await Promise.all(arriving.map((finish) => finish()));
  assert.deepEqual(
    responses.map(({ statusCode }) => statusCode),
    [401, 511],
  );
  for (const response of responses) assert.match(await text(response), /unknown or revoked/);
  const left = await fetch(`${url}/api/v1/query?query=count(load)`, { headers: keyHeaders(key) });
  assert.match(await left.text(), new RegExp(`,"${seriesCount}"\\]`));
  assert.deepEqual(
    log.lines.filter(({ level }) => level === 'error'),
    [],
  );
});

test('a member that starts while no other responds admits no stored token, until one does', async (t) => {
  const cluster = new TestCluster(await freePorts(3), [], { 'key-file': key });
  await cluster.start();
  t.after(() => cluster.close());
  await cluster.ready();
  const tokenOf = async (name: string) => bearer(await newToken(cluster.at(0).url, key, name, '--role=admin'));
  const tokens = [await tokenOf('revoked'), await tokenOf('kept')];
  await cluster.at(2).node.close();
  await tokenCommand(cluster.at(0).url, key, 'revoke', 'revoked');
  for (const index of [0, 1]) await cluster.at(index).node.close();
  const statuses = () =>
    Promise.all(
      tokens.map(async (headers) => (await fetch(`${cluster.at(2).url}/api/v1/admin/tokens`, { headers })).status),
    );

  await cluster.startAgain(2);
  await until(() => isReady(cluster.at(2)), 'the member is ready');
  assert.deepEqual(await statuses(), [503, 503]);
  await cluster.startAgain(0);
  await until(async () => (await statuses())[1] === 200, 'it has heard the other member');
  assert.deepEqual(await statuses(), [401, 200]);
});

test('a member that returns asks the others before a stored token counts, but shows its state while it cannot', async (t) => {
  const cluster = new TestCluster(await freePorts(3), [], { 'key-file': key });
  await cluster.start();
  t.after(() => cluster.close());
  await cluster.ready();
  const tokenOf = async (name: string) => bearer(await newToken(cluster.at(0).url, key, name, '--role=admin'));
  const revoked = await tokenOf('revoked');
  const kept = await tokenOf('kept');
  await cluster.at(2).node.close();
  await tokenCommand(cluster.at(0).url, key, 'revoke', 'revoked');
  const created = await tokenOf('created');

  const statusOf = async (path: string, headers: Record<string, string>): Promise<number> =>
    (await fetch(cluster.at(2).url + path, { headers })).status;
  const seen = { revoked: new Set<number>(), created: new Set<number>() };
  await cluster.startAgain(2);
  for (let isOver = false; !isOver;) {
    isOver = await isReady(cluster.at(2));
    // This route needs no other member, so only the gate stands in its way.
    const statuses = await Promise.all([revoked, created].map((headers) => statusOf('/api/v1/admin/tokens', headers)));
    seen.revoked.add(statuses[0] ?? 0);
    seen.created.add(statuses[1] ?? 0);
  }
  const waiting = new Set([503]);
  assert.deepEqual(
    [seen.revoked.difference(waiting), seen.created.difference(waiting)],
    [new Set([401]), new Set([200])],
  );

  // At a new address, a member waits for another one to confirm it.
  await cluster.close();
  const [port] = await freePorts(1);
  const options = { 'key-file': key, 'gossip-bind-addr': `127.0.0.1:${port}`, peers: cluster.names.join() };
  const alone = await startTestNode(cluster.at(2).disk, options);
  cluster.nodes.splice(0, 3, alone);
  const ask = (path: string, headers: Record<string, string>) => fetch(alone.url + path, { headers });
  await until(
    async () => /new address/.test(await (await ask('/api/v1/status/node', kept)).text()),
    'Status shows why',
  );
  const statuses = [
    ask('/metrics', kept),
    ask('/api/v1/admin/tokens', kept),
    ask('/metrics', bearer('timbala_unknown')),
    ask('/api/v1/admin/tokens', keyHeaders(key)),
  ];
  assert.deepEqual(
    (await Promise.all(statuses)).map(({ status }) => status),
    [200, 503, 503, 200],
  );
});
