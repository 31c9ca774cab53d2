// Receivers of which a part is down, and backlogs that have become too old during an outage.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { PlayedReceiver } from './played-receiver.ts';
import { ForwardSite, names, type SiteResponse, startMs } from './site.ts';

const scrape = (receiver: PlayedReceiver, minutes: number) =>
  receiver.scrape(3, minutes * minuteMs, undefined, 15 * secondMs);

/** Its backlog is ten minutes long. */
async function afterOutage(outage: SiteResponse): Promise<PlayedReceiver> {
  const receiver = new PlayedReceiver();
  await scrape(receiver, 1);
  receiver.turnsAway = () => outage;
  await scrape(receiver, 10);
  return receiver;
}

test('a backend that is down for an hour loses nothing, and the page Status points at it', async () => {
  for (const response of ['hang', 500, 503, 529] as const) {
    const receiver = new PlayedReceiver();
    receiver.turnsAway = (samples) =>
      samples.some(({ labels }) => labels.get('instance') === 't1') ? response : undefined;
    await receiver.scrape(3, hourMs, undefined, minuteMs);
    assert.match(receiver.site.problems[0]?.remedy ?? '', /shards or backends is down\. Samples are queued/);
    assert.match(receiver.site.problems[0]?.what ?? '', /include those of \{job="j",instance="t1"\}\.$/);
    receiver.turnsAway = () => undefined;
    await scrape(receiver, 2);
    assert.deepEqual([receiver.lackingTargets(), receiver.site.gapReasons], [[], []], `${response}`);
  }
});

test('only a 4xx in unknown words gets a newest probe, and only directly after an old one', async () => {
  for (const outage of ['hang', 400, 403, 404, 413, 422, 429, 500, 503] as const) {
    const { site } = await afterOutage(outage);
    const requests = site.requests.filter(({ atMs }) => atMs > site.clock.nowMs() - 4 * minuteMs);
    const newest = requests.filter(({ atMs, samples }) => samples.some(({ timeMs }) => timeMs >= atMs - 15 * secondMs));
    assert.equal(newest.length > 0, outage === 400 || outage === 403 || outage === 422, `${outage}`);
    for (const request of newest) {
      const before = site.requests[site.requests.indexOf(request) - 1];
      assert.deepEqual([before?.samples.length, request.samples.length], [1, 1]);
      assert.ok(request.atMs - (before?.atMs ?? 0) <= 10);
    }
  }
});

test('16 refused requests make at most two newest probes a minute', async () => {
  const site = new ForwardSite({ central: { queue_config: { max_samples_per_send: 2 } } });
  site.respond = () => 400;
  site.add([names(30)]);
  await site.scrape(120, ['m0'], secondMs);
  const { length } = site.requests.filter(({ samples }) => samples.some(({ timeMs }) => timeMs > startMs));
  assert.ok(length > 0 && length <= 4, `${length}`);
});

test('a wrong URL that gets 400 loses nothing, although newest probes were sent to it', async () => {
  const receiver = await afterOutage(400);
  receiver.turnsAway = () => undefined;
  receiver.site.follow({ central: { url: 'http://right' } });
  await scrape(receiver, 1);
  assert.deepEqual([receiver.lackingTargets(), receiver.site.gapReasons], [[], []]);
});

test('a receiver that recovers between two probes lacks only the backlog of the probed series', async () => {
  const receiver = await afterOutage(400);
  let isBack = false;
  receiver.overtakenMax = 1;
  receiver.turnsAway = (samples) => {
    isBack ||= receiver.isNewestProbe(samples);
    return isBack ? undefined : 400;
  };
  await scrape(receiver, 3);
  const lacking = new Set(receiver.lackingSamples().map(({ series }) => series));
  assert.deepEqual([lacking.size, lacking, receiver.site.entry.delayMs], [1, receiver.overtaken, 0]);
});

test('with an out-of-order window it lacks nothing, even of a target whose drop needs only one proof', async () => {
  const site = new ForwardSite();
  site.respond = (samples) => (samples.some(({ labels }) => labels.metricName === 'm') ? 400 : 204);
  await site.scrape(1, ['other', 'm'], minuteMs);
  assert.deepEqual(site.counts, { sent: 1, rejected: 1 });
  let isBack = false;
  site.respond = ([first]) => {
    isBack ||= site.entry.delayMs > 2 * minuteMs && (first?.timeMs ?? 0) >= site.clock.nowMs() - 15 * secondMs;
    return isBack ? 204 : 400;
  };
  const timesMs = await site.scrape(20, ['m'], 15 * secondMs);
  assert.deepEqual([site.missingAmong(timesMs), site.entry.counts.rejected], [[], 1]);
});

test('forwarding resumes within a minute if the backlog is too old, even if samples age within seconds', async () => {
  for (const ageMsMax of [5 * secondMs, 15 * secondMs, 2 * minuteMs]) {
    const receiver = new PlayedReceiver();
    Object.assign(receiver, { overtakenMax: 3, ageLimit: { ageMsMax, response: 400 } });
    await receiver.scrape(3, 5 * secondMs, undefined, secondMs);
    receiver.turnsAway = () => 503;
    await receiver.scrape(3, ageMsMax + 30 * secondMs, undefined, secondMs);
    receiver.turnsAway = () => undefined;
    await receiver.scrape(3, minuteMs, undefined, secondMs);
    const resumedMs = receiver.site.clock.nowMs();
    await receiver.scrape(3, 10 * secondMs, undefined, secondMs);
    const lacking = receiver.lackingSamples().filter(({ timeMs }) => timeMs >= resumedMs);
    assert.deepEqual([lacking, receiver.site.gapReasons], [[], ['rejected']], `${ageMsMax}`);
  }
});

test('a newest probe finds a target that is accepted, and has no sample of another tenant or from the future', async () => {
  const site = new ForwardSite();
  const scrapeFor = async (minutes: number): Promise<void> => {
    for (let count = 0; count < 2 * minutes; count++) {
      site.add([['m'], ['odd']], { instances: ['good', 'odd'] });
      site.add([['foreign']], { tenant: 'shop' });
      site.add([['early']], { timeMs: site.clock.nowMs() + hourMs });
      await site.advance(30 * secondMs);
    }
  };
  site.respond = () => 503;
  await scrapeFor(20);
  const sinceMs = site.clock.nowMs();
  site.respond = (samples) =>
    samples.some(({ labels, timeMs }) => labels.metricName === 'odd' || timeMs < site.clock.nowMs() - 10 * minuteMs)
      ? 400
      : 204;
  await scrapeFor(6);
  const accepted = new Set(site.accepted.get('central')?.map(({ labels }) => labels.metricName));
  assert.deepEqual([[...accepted], site.entry.delayMs], [['m'], 0]);
  assert.ok(site.timesAt().some((timeMs) => timeMs > sinceMs));
});

test('a long backlog that is too old is dropped in minutes, and not halved down to its samples', async () => {
  const site = new ForwardSite({ central: { queue_config: { max_samples_per_send: 50 } } });
  const scrapeFor = async (minutes: number): Promise<void> => {
    for (let count = 0; count < minutes; count++) {
      site.add(
        names(20).map(() => names(10)),
        { instances: names(20) },
      );
      await site.advance(minuteMs);
    }
  };
  site.roundTripMs = secondMs;
  site.respond = () => 503;
  await scrapeFor(60);
  site.respond = (samples) => (samples.some(({ timeMs }) => timeMs < site.clock.nowMs() - 20 * minuteMs) ? 400 : 204);
  await scrapeFor(8);
  assert.deepEqual([site.entry.delayMs, site.gapReasons], [0, ['rejected']]);
});

test('a 500 for samples that are too old keeps them, and the page Status names the way out', async () => {
  const receiver = await afterOutage({ status: 500, body: 'too old sample' });
  assert.match(receiver.site.problems[0]?.remedy ?? '', /set queue_config\.sample_age_limit/);
  assert.deepEqual(receiver.site.gapReasons, []);
});
