// A real node on two processors, which has no threads for its lanes while it takes writes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { countAll } from '../../bench/capacity.ts';
import { sendScrape, seriesPerScrape } from '../../bench/load/fleet.ts';
import { scrapeIntervalMs } from '../../bench/run.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { threadsOf, type ThreadUsage, usageDuring } from '../support/usage.ts';

const [targetsCount, scrapesCount] = [150, 10];
const lanesOf = (threads: Map<string, ThreadUsage>): ThreadUsage[] =>
  [...threads.values()].filter(({ name }) => name === 'lane');

test('a replay into lanes uses the second processor, loses nothing, and ends its thread', async (context) => {
  const directory = temporaryDirectory('replay-threads');
  const launch = await timbalaLaunch({ directory, extraArguments: ['--processors=2', '--memory=4GiB', '--lanes=4'] });
  let node = await ServerProcess.start(launch);
  context.after(() => node.kill().then(() => removeDirectory(directory)));
  let timeMs = Date.now();
  for (let scrape = 0; scrape < scrapesCount; scrape++, timeMs += scrapeIntervalMs)
    await sendScrape(node.url, { targetsCount, scrape, timeMs, connections: 2 });
  assert.deepEqual(lanesOf(threadsOf(node.pid)), []);
  await node.kill();

  node = await ServerProcess.spawn(launch);
  const during = lanesOf(await usageDuring(node.pid, () => node.ready(launch.readyPath)));
  assert.equal(during.length, 1);
  for (let tries = 0; tries < 100 && lanesOf(threadsOf(node.pid)).length > 0; tries++) await sleep(100);
  assert.deepEqual(lanesOf(threadsOf(node.pid)), []);
  const sentCount = targetsCount * seriesPerScrape * scrapesCount;
  assert.equal(await countAll(node, targetsCount, scrapesCount, timeMs), sentCount);
});
