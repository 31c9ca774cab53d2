// Scrapes and rules through rollouts, restarts and outages, on whole nodes. watching-cluster.ts explains the rows of samples.
// The rules are due at the seconds 4, 14, 24 and so on, and query the time 30 s before.
import assert from 'node:assert/strict';
import { scenariosWith } from '../support/old-bugs.ts';

const scenario = scenariosWith({
  'standbys that never mark': ['scrape/staleness.ts', 'isOwner && !isMarkedByOther', 'false'],
  'a stop without markers': ['scrape/scraper.ts', 'run.endEarly()', '0'],
  'two addresses that are scraped in turn': ['scrape/sharing/claims.ts', 'claim.foundMs > foundMs', 'false'],
  'the late stale markers of 0.4.0': ['scrape/stored-scrapes.ts', 'latest?.search.join(selection)', 'false'],
  'a missing catch-up': ['rules/catch-up.ts', 'group.rules.some(isRecording)', 'false'],
});

const { WatchingCluster } = await import('./watching-cluster.ts');

scenario('members that lose power in turn cost no sample, and resolve no alert', [], async () => {
  using cluster = await WatchingCluster.watching(['db', 'web']);
  cluster.runPods(['web']);
  for (const [index, member] of cluster.members.entries()) {
    await cluster.until(45 + 30 * index);
    member.kill();
    await cluster.until(60 + 30 * index);
    await cluster.start(member);
  }
  await cluster.until(165);
  assert.deepEqual(await cluster.samples(130), {
    db: '0 0 0 0 0 0 0 0 0 0 0 0 0',
    web: '1 1 1 1 1 1 1 1 1 1 1 1 1',
    count: '2 2 2 2 2 2 2 2 2 2 2 2 2',
  });
  assert.deepEqual(cluster.notifications, ['44 db firing', '116 db firing', '124 db firing']);
});

scenario('a pod is replaced while its scraper restarts', ['standbys that never mark'], async () => {
  using cluster = await WatchingCluster.watching(['old']);
  await cluster.until(20);
  const scraper = cluster.scraperOf('old');
  cluster.runPods(['old', 'new']);
  cluster.listPods(['new']);
  await cluster.until(25);
  scraper.kill();
  await cluster.start(scraper);
  await cluster.until(105);
  assert.deepEqual(await cluster.samples(70), {
    old: '1 1 . . . . .',
    new: '. . . 1 1 1 1',
    count: '1 1 1 1 1 1 1',
  });
  assert.deepEqual(cluster.notifications, []);
});

scenario('a pod that is down is replaced during a rolling restart', ['a stop without markers'], async () => {
  using cluster = await WatchingCluster.watching(['old']);
  const scraper = cluster.scraperOf('old');
  cluster.runPods(['new']);
  await cluster.until(20);
  cluster.listPods(['new']);
  for (const [index, member] of [scraper, ...cluster.othersThan(scraper)].entries()) {
    await cluster.until(26 + 7 * index);
    await member.stop();
    await cluster.start(member);
  }
  await cluster.until(105);
  assert.deepEqual(await cluster.samples(70), {
    old: '0 0 . . . . .',
    new: '. . . 1 1 1 1',
    count: '1 1 1 1 1 1 1',
  });
  assert.deepEqual(cluster.notifications, ['44 old firing', '64 old resolved']);
});

scenario('a pod ends when the last member gets the file without it', [], async () => {
  using cluster = await WatchingCluster.watching(['old', 'web']);
  const scraper = cluster.scraperOf('old');
  cluster.listPods(['web'], [scraper]);
  await cluster.until(40);
  cluster.listPods(['web']);
  await cluster.until(115);
  assert.deepEqual(await cluster.samples(80), {
    old: '1 1 1 1 . . . .',
    web: '1 1 1 1 1 1 1 1',
    count: '2 2 2 2 2 1 1 1',
  });
  assert.deepEqual(cluster.notifications, []);
});

scenario('a pod moves, and its scraper gets the file late', ['two addresses that are scraped in turn'], async () => {
  using cluster = await WatchingCluster.watching(['web:1']);
  cluster.runPods(['web:1', 'web:2']);
  cluster.listPods(['web:2'], cluster.othersThan(cluster.scraperOf('web:1')));
  await cluster.until(20);
  cluster.runPods(['web:2']);
  await cluster.until(50);
  cluster.listPods(['web:2']);
  await cluster.until(115);
  assert.deepEqual(await cluster.samples(80), {
    web: '1 1 1 1 1 1 1 1',
    count: '1 1 1 1 1 1 1 1',
  });
  assert.deepEqual(cluster.notifications, []);
});

scenario('a rule counts no pod twice after a large rollout', ['the late stale markers of 0.4.0'], async () => {
  const podsOf = (version: string): string[] => Array.from({ length: 150 }, (_, index) => `${version}-${index}`);
  using cluster = await WatchingCluster.watching(podsOf('old'));
  // Work takes no virtual time, so a slow network gives each query a duration.
  Object.assign(cluster.around.network.conditions, { delayMsMin: 200, delayMsMax: 200 });
  cluster.runPods([...podsOf('old'), ...podsOf('new')]);
  cluster.listPods(podsOf('new'));
  await cluster.until(75);
  // At the first evaluation, some old pods have ended, and the new ones wait for their first slots.
  assert.deepEqual(await cluster.samples(40, ['pods:count']), {
    count: '109 150 150 150',
  });
  assert.deepEqual(cluster.notifications, []);
});

scenario('evaluations that a split has skipped are recorded later', ['a missing catch-up'], async () => {
  using cluster = await WatchingCluster.watching(['db', 'web']);
  const { network } = cluster.around;
  await cluster.until(30);
  for (const member of cluster.members)
    network.split(
      [member.host],
      cluster.othersThan(member).map(({ host }) => host),
    );
  cluster.runPods(['web']);
  await cluster.until(75);
  network.heal();
  await cluster.until(220);
  assert.deepEqual(await cluster.samples(120), {
    db: '1 1 1 0 0 0 0 0 0 0 0 0',
    web: '1 1 1 1 1 1 1 1 1 1 1 1',
    count: '2 2 2 2 2 2 2 2 2 2 2 2',
  });
  assert.deepEqual(cluster.notifications, ['97 db firing', '164 db firing']);
});
