// A restarted member flushes as soon as it is ready. With two CPUs the compactor writes the parts itself, and answers nothing meanwhile.
import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { minuteMs, present } from '../../src/base/index.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

/** While the file `hold` exists, a flush does not end, and query workers do not load before it has made the file `flushing`. */
const holdingModule = (hold: string, flushing: string): string => `
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  import { workerData } from 'node:worker_threads';
  const [hold, flushing] = ${JSON.stringify([hold, flushing])};
  const blockWhile = (condition) => {
    while (condition()) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  };
  const { renameSync } = fs;
  fs.renameSync = (from, to) => {
    if (to.includes('/parts/') && fs.existsSync(hold)) {
      fs.writeFileSync(flushing, '');
      blockWhile(() => fs.existsSync(hold));
    }
    renameSync(from, to);
  };
  syncBuiltinESMExports();
  if (workerData?.role === 'query') blockWhile(() => fs.existsSync(hold) && !fs.existsSync(flushing));`;

test('a restarted member answers queries during its first flush, though its query workers load after that has begun', async (t) => {
  const directory = temporaryDirectory('first-flush');
  const hold = join(directory, 'hold');
  const flushing = join(directory, 'flushing');
  const holder = join(directory, 'holder.mjs');
  writeFileSync(holder, holdingModule(hold, flushing));
  const cluster = await LocalCluster.start({
    directory,
    nodesCount: 3,
    extraArguments: ['--processors=2'],
    environment: { NODE_OPTIONS: `--import=${pathToFileURL(holder).href}` },
  });
  t.after(async () => {
    await cluster.kill();
    removeDirectory(directory);
  });
  const member = present(cluster.nodes[0], 'a member');
  assert.equal((await postWrite(member.url, writeBody([oneSample({ __name__: 'a' }, Date.now(), 7)]))).status, 204);
  const query = async (): Promise<string> =>
    (await fetch(`${member.url}/api/v1/query?query=a`, { signal: AbortSignal.timeout(minuteMs) })).text();
  assert.match(await query(), /"value":\[[\d.]+,"7"\]/);

  await member.kill();
  writeFileSync(hold, '');
  await member.spawn();
  await member.ready();
  await until(() => existsSync(flushing), 'the flush begins');
  assert.match(await query(), /"value":\[[\d.]+,"7"\]/);
  rmSync(hold);
  await until(() => member.process.logTail(100_000).includes('"generation-flushed"'), 'the flush ends');
});
