// The replay of a real node whose head has lanes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { countAll } from '../../bench/capacity.ts';
import { sendScrape, seriesPerScrape } from '../../bench/load/fleet.ts';
import { scrapeIntervalMs } from '../../bench/run.ts';
import { present } from '../../src/base/index.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { threadsOf, type ThreadUsage, usageDuring } from '../support/usage.ts';

const targetsCount = 150;
const scrapesCount = 10;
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

test('a member that is stopped during its replay has not failed, and replays all at its next start', async (context) => {
  const directory = temporaryDirectory('replay-stopped');
  const cluster = await LocalCluster.start({
    directory,
    nodesCount: 1,
    extraArguments: ['--memory=4GiB', '--lanes=2'],
  });
  context.after(() => cluster.kill().then(() => removeDirectory(directory)));
  const member = present(cluster.nodes[0], 'member');
  const timeMs = Date.now();
  const wideCount = 4 * targetsCount;
  await sendScrape(member.url, { targetsCount: wideCount, scrape: 0, timeMs, connections: 2 });
  await member.kill();

  await member.spawn();
  await member.process.ready('/-/healthy');
  assert.equal((await member.process.stop()).code, 0);
  const lastRun = member.process.logTail(Infinity).split('"node-started"').at(-1) ?? '';
  assert.doesNotMatch(lastRun, /"log-recovered"|"level":"error"/);

  await member.spawn();
  await member.ready();
  assert.equal(await countAll(member.process, wideCount, 1, timeMs), wideCount * seriesPerScrape);
});
