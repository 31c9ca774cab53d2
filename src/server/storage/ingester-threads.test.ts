import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorMessage } from '../../base/index.ts';
import { ThreadWorkers } from '../../node/index.ts';
import { IngesterThreads, threadStarter } from './ingester-threads.ts';
import type { StorageStart } from '../common/role.ts';

const source = `
  import { workerStart } from '${new URL('../../node/workers.ts', import.meta.url)}';
  const { role, channels: { ingester } } = workerStart();
  ingester.onMessage((text) => {
    if (text === 'fail') throw new Error('as told');
    ingester.post(role + ' got ' + text);
  });`;

test('a thread talks to the ingester, which learns why it has ended', async () => {
  const workers = new ThreadWorkers(new URL(`data:text/javascript,${encodeURIComponent(source)}`));
  const [mainEnd, ingesterEnd] = workers.createChannel();
  const threads = new IngesterThreads(mainEnd, workers, {} as StorageStart);
  const spawn = threadStarter(ingesterEnd, () => workers.createChannel());
  const failing = spawn('first');
  const told = spawn('second');
  const left = spawn('third');
  told.channel.post('this');
  assert.equal(await new Promise((resolve) => told.channel.onMessage(resolve)), 'second got this');
  failing.channel.post('fail');
  assert.equal(errorMessage(await failing.ended), 'WORKER_DIED: a first has ended: as told');
  await told.terminate();
  assert.equal(await told.ended, undefined);
  await threads.close();
  assert.equal(await left.ended, undefined);
  assert.match(errorMessage(await spawn('late').ended), /the node is stopping/);
  mainEnd.close();
});
