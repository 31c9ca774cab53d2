// Real threads compute the rows of one query together.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gib, minuteMs } from '../../src/base/index.ts';
import { Scratch } from '../rules/support.ts';
import { startTimbala } from '../support/servers.ts';
import { threadsOf } from '../support/usage.ts';
import { answerOf, heavyPaths, helpsCount, instantPath, loadHour } from './heavy-queries.ts';

const scratch = new Scratch();

test('with 32 processors, a heavy instant query and a heavy join each run on eight workers or more', async (t) => {
  const extraArguments = ['--processors=32', '--memory=8GiB'];
  const node = await startTimbala({ directory: join(scratch.directory, 'node'), extraArguments });
  t.after(() => node.kill());
  const workersCount = (): number => [...threadsOf(node.pid).values()].filter(({ name }) => /query/.test(name)).length;
  const endMs = Date.now();
  await loadHour(node.url, endMs);
  await answerOf(node.url, instantPath('sum(rate(shop_operation_00_total[5m]))', endMs));
  assert.equal(workersCount(), 1, 'a light query starts no worker');

  for (const place of ['the head', 'data files']) {
    for (const [name, path] of Object.entries(heavyPaths(endMs))) {
      const first = await answerOf(node.url, path);
      // With fewer processors than the node was told, only some helpers get one in time.
      let mostCount = 0;
      for (const deadlineMs = Date.now() + 2 * minuteMs; mostCount < 8 && Date.now() < deadlineMs;) {
        const before = await helpsCount(node.url);
        assert.equal(await answerOf(node.url, path), first);
        await sleep(100);
        mostCount = Math.max(mostCount, 1 + (await helpsCount(node.url)) - before);
      }
      t.diagnostic(`${name} from ${place} ran on ${mostCount} of ${workersCount()} workers`);
      assert.ok(mostCount >= 8, `${name} from ${place} ran on ${mostCount} workers`);
    }
    assert.ok((await fetch(`${node.url}/internal/flush`, { method: 'POST' })).ok);
  }
  t.diagnostic(`the node took ${(node.memory().peakBytes / gib).toFixed(1)} GiB`);
  assert.ok(node.memory().peakBytes < 8 * gib);
});
