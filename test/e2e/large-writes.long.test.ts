// A request that is larger than a head of a small node is stored or refused for good. With 503 for ever, its sender would be stuck.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oneSample, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

test('large requests in a cluster end with 204 or 413', async (context) => {
  const directory = temporaryDirectory('large-writes');
  const cluster = await LocalCluster.start({ directory, nodesCount: 2, extraArguments: ['--memory=640MiB'] });
  context.after(() => cluster.kill().then(() => removeDirectory(directory)));
  const lastStatusOf = async (path: string, body: Uint8Array<ArrayBuffer> | string, headers = {}): Promise<number> => {
    let status = 503;
    await until(async () => {
      const response = await fetch(`${cluster.nodes[0]?.url}/api/v1/${path}`, { method: 'POST', headers, body });
      await response.text();
      return (status = response.status) !== 503;
    }, `${path} gets another answer than 503`);
    return status;
  };
  const remoteWrite = (name: string, length: number): Promise<number> => {
    const series = Array.from({ length }, (_, id) => oneSample({ __name__: name, id: `${id}` }, Date.now(), 1));
    return lastStatusOf('write', writeBody(series), writeHeaders);
  };
  assert.deepEqual(
    [await remoteWrite('a', 90_000), await remoteWrite('b', 180_000), await remoteWrite('c', 10_000)],
    [413, 413, 204],
  );
  const lines = Array.from({ length: 150_000 }, (_, id) => `d{id="${id}"} 1\n`);
  assert.equal(await lastStatusOf('import/prometheus', lines.join('')), 204);
});
