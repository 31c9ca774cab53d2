// Who can be a member, by the key and by certificates, and what the Status page says about them.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ProblemsPage } from '../../src/api/index.ts';
import { dayMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { clusterStatusOf, isReady, newKeyFile, startTestNode, type TestNode, until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { freePorts } from '../support/ports.ts';
import { dataOf } from './limits-support.ts';

const { directory } = new Scratch();
const textOf = async ({ url }: TestNode, path: string): Promise<string> => (await fetch(url + path)).text();
const problemsOf = async (node: TestNode): Promise<string> =>
  (await dataOf<ProblemsPage>(node, 'status/problems')).problems
    .map(({ what, remedy }) => `${what} ${remedy}`)
    .join('\n');

async function started(t: TestContext, given: (index: number) => object, clockOffsetMs = 0): Promise<TestCluster> {
  const offsets = [0, 1, 2].map(() => clockOffsetMs);
  const cluster = new TestCluster(await freePorts(3), offsets, (index) => ({
    'allow-anonymous': 'admin',
    ...given(index),
  }));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  return cluster;
}

test('a node with another key, or with none, does not join, and says why', async (t) => {
  const keyFile = newKeyFile();
  const cluster = await started(t, () => ({ 'key-file': keyFile }));
  for (const [given, reason] of [
    [{ 'key-file': newKeyFile() }, /does not have the key/],
    [{}, /looking for its cluster/],
  ] as const) {
    const [port] = await freePorts(1);
    const own = { 'allow-anonymous': 'admin', 'gossip-bind-addr': `127.0.0.1:${port}`, peers: cluster.names.join() };
    const stranger = await startTestNode(undefined, { ...own, ...given });
    t.after(() => stranger.node.close());
    await until(async () => reason.test((await clusterStatusOf(stranger)).underWay.join()), `it says ${reason}`);
    await until(
      () => JSON.stringify(cluster.at(0).log.lines).includes('gossip-not-decrypted'),
      'a member has heard it',
    );
    assert.equal(await isReady(stranger), false);
  }
  assert.equal((await clusterStatusOf(cluster.at(0))).members.length, 3);
});

test('a running cluster gets its key, and Status says when plain members may be shut out', async (t) => {
  const keyed = { 'key-file': newKeyFile() };
  const given: object[] = [{}, {}, {}];
  const cluster = await started(t, (index) => given[index] ?? {});
  const restart = async (index: number, options: object): Promise<void> => {
    await cluster.at(index).node.close();
    given[index] = options;
    await cluster.startAgain(index);
  };
  await restart(0, keyed);
  await until(
    async () => /peers in --allow-anonymous/.test(await textOf(cluster.at(0), '/-/ready')),
    'it says what it lacks',
  );
  assert.equal(await textOf(cluster.at(1), '/-/may-stop'), 'no\n');
  for (const index of [0, 1, 2]) {
    if (index > 0) assert.match(await problemsOf(cluster.at(0)), /not known to protect its traffic/);
    await restart(index, { ...keyed, 'allow-anonymous': 'peers,admin' });
    await cluster.ready();
    const isHeard = async (node: TestNode): Promise<boolean> =>
      (await clusterStatusOf(node)).members.every(({ isAlive }) => isAlive);
    for (const node of cluster.nodes) await until(() => isHeard(node), 'gossip reaches all');
  }
  await until(async () => /now safe to remove peers/.test(await problemsOf(cluster.at(0))), 'all have the key');
});

function certify(name: string, daysCount: number, issuer?: string, ...extensions: string[]): Record<string, string> {
  const words =
    `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=${name} -days ${daysCount}`.split(' ');
  const added = ['basicConstraints=critical,CA:FALSE', 'subjectAltName=IP:127.0.0.1', ...extensions].flatMap((each) => [
    '-addext',
    each,
  ]);
  const signed = issuer ? ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`, ...added] : [];
  execFileSync('openssl', [...words, '-keyout', `${name}.key`, '-out', `${name}.crt`, ...signed], {
    cwd: directory,
    stdio: 'pipe',
  });
  const [cert, key, ca] = [`${name}.crt`, `${name}.key`, `${issuer}.crt`].map((file) => join(directory, file)) as [
    string,
    string,
    string,
  ];
  return { 'peer-tls-cert': cert, 'peer-tls-key': key, 'peer-tls-ca': ca };
}

test('the end of a certificate is announced, and a renewal needs no restart', async (t) => {
  certify('ca', 3650);
  const options = certify('renewed', 365, 'ca');
  // Only the nodes' clocks are ahead, so the handshakes still succeed.
  const cluster = await started(t, () => options, 360 * dayMs);
  const node = cluster.at(0);
  assert.match(await problemsOf(node), /--peer-tls-cert expires on .* members refuse new connections/);
  assert.match(await textOf(node, '/metrics'), /^timbala_certificate_expiring\{use="peer"\} 1\n.*"peer_ca"\} 0$/m);

  certify('renewed', 730, 'ca', 'extendedKeyUsage=serverAuth');
  await assert.rejects(node.node.reload(), /lacks the usage clientAuth/);
  await until(
    async () => /new certificates for peers are refused/.test(await problemsOf(node)),
    'Status has the refusal',
  );

  certify('renewed', 730, 'ca');
  await until(async () => !/certificate/.test(await problemsOf(node)), 'all members have read the new one');
});

test('a member that the others refuse does not count as healthy', async (t) => {
  for (const name of ['old-ca', 'new-ca']) certify(name, 3650);
  const ofOld = certify('of-old', 365, 'old-ca');
  const ofNew = certify('of-new', 365, 'new-ca');
  const given = [ofOld, ofOld, ofOld];
  const cluster = await started(t, (index) => given[index] ?? {});
  await until(async () => (await textOf(cluster.at(0), '/-/may-stop')) === 'yes\n', 'a member may stop');
  await cluster.at(2).node.close();
  given[2] = { ...ofNew, 'peer-tls-ca': join(directory, 'old-ca.crt') };
  await cluster.startAgain(2);
  await until(async () => /--peer-tls-cert/.test(await textOf(cluster.at(2), '/-/ready')), 'it names its certificate');
  // An answer is given again for a second.
  await until(async () => (await textOf(cluster.at(0), '/-/may-stop')) === 'no\n', 'no member may stop');
  assert.notEqual((await clusterStatusOf(cluster.at(0))).health?.level, 'ok');
});
