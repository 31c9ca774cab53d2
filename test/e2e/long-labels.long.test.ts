// No request ends a query worker: each route answers for long label sets, or refuses. The requests follow each other at once, so most of
// them meet the garbage of one that was refused.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import type { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { requestsFor, type RouteRequest, shapes, store } from './long-labels.ts';

const scratch = new Scratch();

async function startNode(context: TestContext, name: string): Promise<ServerProcess> {
  const node = await startTimbala({
    directory: join(scratch.directory, name),
    config: 'global: { external_labels: { cluster: west, region: eu-west-1 } }',
    extraArguments: ['--memory=512MiB'],
  });
  context.after(() => node.kill());
  return node;
}

/** Returns the error, if there is one. An export that has begun can no longer change its status, so it breaks off and logs the error. */
async function refusalOf(node: ServerProcess, [path, init]: RouteRequest): Promise<string | undefined> {
  const response = await fetch(node.url + path, init);
  const body = await response.arrayBuffer().catch(() => undefined);
  if (!body) {
    assert.match(path, /^\/api\/v1\/export/);
    const logged = /"path":"\/api\/v1\/export.*"error".*/;
    return eventually(() => logged.exec(readFileSync(node.logFile, 'utf8'))?.[0] ?? assert.fail('no error is logged'));
  }
  if (response.ok) return undefined;
  assert.equal(response.status, 422, path);
  return String(Buffer.from(body));
}

/** Returns the paths that were refused. */
async function askEachRoute(node: ServerProcess): Promise<string[]> {
  const refused: string[] = [];
  for (const request of Object.values(requestsFor('kubelet')).flat()) {
    const [path] = request;
    const refusal = await refusalOf(node, request);
    if (refusal !== undefined) {
      assert.match(refusal, /MiB for intermediate results/, path);
      refused.push(path);
    }
    assert.doesNotMatch(readFileSync(node.logFile, 'utf8'), /worker-died/, path);
  }
  return refused;
}

test('containers: 24,000 series are federated, 60,000 counted after refusals, and 120,000 end no worker', async (context) => {
  const node = await startNode(context, 'containers');
  await store(node.url, shapes.containers, 0, 24_000);
  const federated = await (await fetch(`${node.url}/federate?match[]={job="kubelet"}`)).text();
  assert.equal(federated.match(/^container_\w+\{cluster="west",.*,region="eu-west-1",/gm)?.length, 24_000);
  // Remote read with samples holds its whole answer three times.
  assert.deepEqual(await askEachRoute(node), ['/api/v1/read?for=samples']);

  await store(node.url, shapes.containers, 24_000, 60_000);
  const refused = await askEachRoute(node);
  assert.ok(refused.length >= 3);
  assert.doesNotMatch(refused.join(), /count\(/);

  await store(node.url, shapes.containers, 60_000, 120_000);
  await askEachRoute(node);
  assert.ok((await fetch(`${node.url}/internal/flush`, { method: 'POST' })).ok);
  await askEachRoute(node);
  assert.ok(node.memory().peakBytes < 512 * mib);
});

for (const [name, shape] of Object.entries(shapes).slice(1)) {
  test(`${name}: each route answers or refuses 24,000 and 120,000 series`, async (context) => {
    const node = await startNode(context, name);
    await store(node.url, shape, 0, 24_000);
    await askEachRoute(node);
    await store(node.url, shape, 24_000, 120_000);
    await askEachRoute(node);
  });
}
