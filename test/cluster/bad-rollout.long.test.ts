// One of three real nodes is restarted with a mistake. It must not look ready, so that a rolling restart goes no further, and the
// status must say what is wrong.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { hasOpenssl, signsNobody, TestCertificates } from '../fixtures/node/certificates.ts';
import { until } from '../fixtures/server/node.ts';
import { timbala } from '../backups/support.ts';
import { LocalCluster, LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

const skip = !hasOpenssl && 'SKIPPED: no openssl program, so that no certificates can be made';

const statusAt = ({ url }: LocalNode): Promise<string> => timbala(['cluster', 'status', `--http-addr=${url}`]);
const says = (node: LocalNode, words: RegExp): Promise<void> =>
  until(async () => words.test(await statusAt(node)), `the status says ${words}`);
const readiness = ({ url }: LocalNode): Promise<string> =>
  fetch(`${url}/-/ready`).then(
    async (answer) => `${answer.status} ${await answer.text()}`,
    () => 'no answer',
  );

suite('a member that is restarted with other keys', { skip }, () => {
  const directory = temporaryDirectory('rollout');
  const certificates = new TestCertificates();
  const at = (file: string): string => join(certificates.directory, file);
  const tls = (name: string, authority = 'ca'): string[] => [
    `--peer-tls-cert=${at(`${name}.crt`)}`,
    `--peer-tls-key=${at(`${name}.key`)}`,
    `--peer-tls-ca=${at(`${authority}.crt`)}`,
  ];
  const key = (name = 'ours'): string => `--key-file=${at(`${name}.keys`)}`;
  const environment = { TIMBALA_ALLOW_ANONYMOUS: 'admin' };
  let cluster: LocalCluster;
  let healthy: LocalNode;
  let node: LocalNode;

  async function restart(...extraArguments: string[]): Promise<void> {
    await node.stop();
    const gossipPort = Number(node.gossipAddress.split(':')[1]);
    const peers = cluster.nodes.map(({ gossipAddress }) => gossipAddress);
    node = await LocalNode.prepare({
      label: node.label,
      directory: node.directory,
      gossipPort,
      peers,
      extraArguments,
      environment,
    });
    await node.spawn();
  }

  before(async () => {
    for (const authority of ['ca', 'other-ca']) certificates.make(authority, undefined, '');
    certificates.make('right', 'ca', 'IP:127.0.0.1', ...signsNobody);
    certificates.make('nameless', 'ca', 'DNS:timbala', ...signsNobody);
    certificates.make('foreign', 'other-ca', 'IP:127.0.0.1', ...signsNobody);
    for (const name of ['ours', 'other']) writeFileSync(at(`${name}.keys`), Buffer.alloc(32, name).toString('base64'));
    cluster = await LocalCluster.start({
      directory,
      nodesCount: 3,
      extraArguments: [key(), ...tls('right')],
      environment,
    });
    [healthy, , node] = cluster.nodes as [LocalNode, LocalNode, LocalNode];
  });

  after(async () => {
    await Promise.all([cluster.kill(), node.kill()]);
    removeDirectory(directory);
  });

  const cutOff = /other members are up, but none has responded/;
  const mistakes = [
    ['a certificate without its name', tls('nameless'), /its certificate.* is not for the host in its name/],
    ['a certificate of another authority', tls('foreign'), cutOff],
    ['another authority', tls('right', 'other-ca'), cutOff],
    ['no certificate', [], cutOff],
  ] as const;
  for (const [mistake, options, reason] of mistakes) {
    test(`with ${mistake} it is never ready, may stop, and nobody advises to remove a node`, async () => {
      await restart(key(), ...options);
      await until(async () => {
        const answer = await readiness(node);
        assert.doesNotMatch(answer, /^200/);
        return reason.test(answer);
      }, 'it says why it is not ready');
      await says(node, reason);
      for (const asked of [healthy, node]) {
        await says(asked, /[Cc]ertificate.*--peer-tls-cert and --peer-tls-ca/);
        assert.doesNotMatch(await statusAt(asked), /remove/i);
      }
      assert.match(await readiness(node), /^503/);
      assert.match(await readiness(healthy), /^200/);
      assert.equal((await fetch(`${node.url}/-/may-stop`)).status, 200);
    });
  }

  test('with another gossip key it works, and both sides name the key', async () => {
    await restart(key('other'), ...tls('right'));
    await node.ready();
    for (const asked of [healthy, node]) await says(asked, /needs attention[^]*not to gossip.*--key-file/);
  });

  test('while its peers are down, it is ready', async () => {
    await cluster.kill();
    await restart(key(), ...tls('right'));
    await node.ready();
    await says(node, /nothing listens at its address.*Remove it only if the other missing nodes will not come back/);
    await healthy.spawn();
    await Promise.all([healthy.ready(), node.ready()]);
    await says(node, /nothing listens at its address.*add another node, and then remove this one/);
  });
});
