// Three real nodes with SeaweedFS, and backups in a second bucket. The first bucket is emptied, and the steps of the manual bring every
// sample back while a sender goes on writing.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatusPage } from '../../src/api/index.ts';
import { openObjectStore } from '../../src/node/index.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { daysAgoMs, post, readHour, repaired, timbala, urlOf, writeHour } from '../backups/support.ts';
import { BucketGate, bucketStatusOf } from '../support/bucket-gate.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startS3Server, withoutS3 } from '../support/s3-server.ts';

const hoursMs = [200, 199, 160, 120].map(daysAgoMs);

/** Sends a sample to one node after the other, and never repeats a request. */
function startSender(cluster: LocalCluster): () => Promise<{ sentCount: number; refusals: string[] }> {
  const stopped = new AbortController();
  const sending = (async () => {
    const refusals: string[] = [];
    let sentCount = 0;
    for (; !stopped.signal.aborted; await sleep(100)) {
      const body = writeBody([oneSample({ __name__: 'beat' }, Date.now(), 1)]);
      const answer = await postWrite(urlOf(cluster, sentCount++ % 3), body).catch(String);
      if (typeof answer === 'string' || !answer.ok)
        refusals.push(typeof answer === 'string' ? answer : await answer.text());
    }
    return { sentCount, refusals };
  })();
  return () => {
    stopped.abort();
    return sending;
  };
}

async function moveAll({ nodes }: LocalCluster): Promise<void> {
  for (const { url, label, directory } of nodes) {
    await until(async () => {
      for (const action of ['flush', 'compact']) await post(url, `/internal/${action}`);
      const { partsCount = 0, leavingBytes } = (await bucketStatusOf(url)) ?? {};
      return partsCount > 0 && leavingBytes === 0;
    }, `${label} has moved its parts`);
    removeDirectory(join(directory, 'data', 'cache'));
  }
}

test('the steps of the manual bring back an emptied bucket, while writes go on', { skip: withoutS3 }, async (t) => {
  await using stack = new AsyncDisposableStack();
  const directory = stack.adopt(temporaryDirectory('emptied'), removeDirectory);
  const shell = stack.adopt(new Shell(), (each) => each.close());
  const s3 = stack.adopt(await startS3Server(['backups']), (each) => each.stop());
  const gate = stack.adopt(await BucketGate.before(s3), (each) => each.close());
  const credentialsFile = join(directory, 'keys');
  writeFileSync(credentialsFile, gate.keysText);
  writeFileSync(join(directory, 'timbala.yml'), gate.configText('64d'));
  const extraArguments = [`--config-file=${join(directory, 'timbala.yml')}`];
  const cluster = stack.adopt(await LocalCluster.start({ directory, nodesCount: 3, extraArguments }), (each) =>
    each.kill(),
  );
  const environment = { ...s3.environment, TIMBALA_HTTP_ADDR: urlOf(cluster) };
  const run = async (line: string): Promise<string> => {
    const printed = await shell.run(line, {}, environment);
    t.diagnostic(`$ ${line}: ${printed.trim().split('\n').slice(-4).join(' | ')}`);
    return printed;
  };
  const readAll = (url: string): Promise<unknown[]> => Promise.all(hoursMs.map((startMs) => readHour(url, startMs)));

  for (const startMs of hoursMs) await writeHour(urlOf(cluster), startMs);
  await repaired(cluster);
  const expected = await readAll(urlOf(cluster));
  await timbala(['backup', '--to=s3://backups/timbala'], 0, environment);
  await moveAll(cluster);

  const stopSender = startSender(cluster);
  stack.defer(async () => void (await stopSender()));
  const objects = await openObjectStore(
    { url: `s3://${s3.bucket}/old`, endpoint: s3.endpoint, credentialsFile },
    'write',
  );
  const keys = await Array.fromAsync(objects.list(''), ({ key }) => key);
  for (const key of keys) await objects.remove(key);
  t.diagnostic(`${keys.length} objects were removed`);
  for (const { url } of cluster.nodes) await assert.rejects(readAll(url), /bucket/);
  const compare = ['compare', 's3://backups/timbala', urlOf(cluster), `--end=${daysAgoMs(100) / 1000}`];
  assert.match(await timbala(compare, 1, environment), /COMPARE_INCOMPLETE/);

  assert.match(await run(command('timbala lost list')), /objects missing/);
  assert.match(await run(command('timbala restore --from=s3://backups/')), /Stored/);
  assert.match(await run(command('timbala lost give-up')), /knows of no data file/);
  await timbala(compare, 0, environment);
  await moveAll(cluster);
  const { sentCount, refusals } = await stopSender();
  assert.deepEqual(refusals, []);
  for (const { url } of cluster.nodes) {
    const api = new PrometheusApi(url);
    assert.deepEqual(await readAll(url), expected);
    const beats = await api.call<{ result: { value: unknown[] }[] }>('query', { query: 'count_over_time(beat[1h])' });
    assert.equal(beats.data?.result[0]?.value[1], String(sentCount));
    assert.doesNotMatch(JSON.stringify((await api.get<NodeStatusPage>('status/node', {})).data?.problems), /bucket/);
  }
  t.diagnostic(`all nodes read every sample from the bucket again; ${sentCount} writes meanwhile, none refused`);
});
