// Receivers that refuse some samples, or seem to.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { testRandom } from '../support/seeds.ts';
import { PlayedReceiver } from './played-receiver.ts';
import { ForwardSite } from './site.ts';

test('a new series at the limit of a Mimir delays nothing, and nothing is sent twice once its target is known', async () => {
  const receiver = new PlayedReceiver();
  Object.assign(receiver, { storesSome: true, refusal: { status: 429, body: 'err-mimir-max-active-series' } });
  await receiver.scrape(5, 5 * secondMs, (target) => target === 3);
  const { repeatedCount } = receiver;
  await receiver.scrape(5, minuteMs, (target) => target === 3);
  assert.deepEqual(
    [receiver.lackingTargets(), receiver.repeatedCount, receiver.site.entry.delayMs],
    [[], repeatedCount, 0],
  );
  assert.match(receiver.site.problems[0]?.line ?? '', /^timbala forward central '\{job="j",instance="t3"\}' --start/);
});

test('ten refused targets among a hundred cost the others nothing, and one that recovers is taken back', async () => {
  const receiver = new PlayedReceiver();
  receiver.site.roundTripMs = 250;
  await receiver.scrape(100, 40 * secondMs, (target) => target % 10 === 0, secondMs);
  assert.deepEqual([receiver.lackingTargets().length, receiver.site.entry.delayMs < 2 * secondMs], [10, true]);
  const withoutFirst = (target: number): boolean => target % 10 === 0 && target > 0;
  await receiver.scrape(100, minuteMs, withoutFirst, 5 * secondMs);
  const { rejected } = receiver.site.entry.counts;
  await receiver.scrape(100, 5 * secondMs, withoutFirst);
  assert.equal(receiver.site.entry.counts.rejected - rejected, 9 * 3);
  assert.ok(receiver.busiestMinuteCount <= 60 + 4 * 60);
});

test('refusals that hit other targets each time stay within the budget, and the rest becomes a gap', async () => {
  for (const refusal of [{ status: 400, body: 'out of bounds' }, 400]) {
    const receiver = new PlayedReceiver();
    const random = testRandom();
    receiver.refusal = refusal;
    await receiver.scrape(40, 3 * minuteMs, () => random.float() < 0.2, 2 * secondMs);
    assert.ok(receiver.site.entry.delayMs < minuteMs, `${receiver.site.entry.delayMs} ms`);
    await receiver.site.advance(2 * minuteMs);
    assert.ok(receiver.lackingTargets().length > 0);
    assert.ok(receiver.busiestMinuteCount <= 30 + 4 * 60, `${receiver.busiestMinuteCount}`);
  }
});

test('an entry whose very first round is refused as a whole finds another target behind it', async () => {
  for (const status of [400, 403]) {
    const site = new ForwardSite();
    site.respond = (samples) => (samples.some(({ labels }) => labels.get('instance') === 'odd') ? status : 204);
    site.add([['a', 'b']], { instances: ['odd'] });
    await site.advance(secondMs);
    const timesMs = await site.scrape(10, ['m'], minuteMs);
    assert.deepEqual([[...new Set(site.timesAt())], site.gapReasons], [timesMs, ['rejected']], `${status}`);
  }
});

test('a receiver that accepts only empty requests, or only some at random, loses nothing', async () => {
  const random = testRandom();
  let count = 0;
  const ways = [
    (status: number) => (samples: readonly unknown[]) => (samples.length > 0 ? status : undefined),
    (status: number) => () => (random.float() < 0.4 ? status : undefined),
    // A load balancer, of whose servers one works.
    ...[2, 3, 4].map((servers) => (status: number) => () => (count++ % servers === 0 ? undefined : status)),
  ];
  for (const [index, way] of ways.entries()) {
    for (const status of [400, 429, 503]) {
      const receiver = new PlayedReceiver();
      receiver.turnsAway = way(status);
      await receiver.scrape(2, 6 * minuteMs, undefined, 15 * secondMs);
      receiver.turnsAway = () => undefined;
      await receiver.site.advance(minuteMs);
      assert.deepEqual([receiver.lackingTargets(), receiver.site.gapReasons], [[], []], `${index}: ${status}`);
    }
  }
});

test('with retry_on_http_429: false, a 429 drops the request into a gap', async () => {
  const receiver = new PlayedReceiver({ queue_config: { retry_on_http_429: false } });
  receiver.turnsAway = () => ({ status: 429, body: 'rate limit' });
  await receiver.scrape(3, 10 * secondMs);
  receiver.turnsAway = () => undefined;
  await receiver.scrape(3, 10 * secondMs);
  assert.deepEqual(
    [receiver.lackingTargets().length, receiver.site.counts, receiver.site.requests.length],
    [3, { sent: 12, rejected: 12 }, 4],
  );
});

test('the page Status says that samples are kept in doubt, and where a redirect leads', async () => {
  const site = new ForwardSite();
  site.respond = () => 400;
  await site.scrape(1, ['m'], minuteMs);
  assert.match(site.problems[0]?.remedy ?? '', /does not show that the samples are at fault, so they are kept/);
  site.respond = () => ({ status: 308, headers: { location: 'https://user:PLANTED@other/write?key=PLANTED' } });
  await site.advance(minuteMs);
  assert.match(site.problems[0]?.what ?? '', /status 308, a redirect to https:\/\/other\/write\.$/);
});

test('metadata that is refused or never answered holds no sample back, and is named', async () => {
  for (const response of ['hang', 403, 429, 500] as const) {
    const site = new ForwardSite();
    site.respond = (samples) => (samples.length === 0 ? response : 204);
    for (let minute = 0; minute < 3; minute++) {
      site.addMetadata(['m']);
      await site.scrape(1);
      assert.equal(site.entry.delayMs, 0);
      await site.advance(minuteMs);
    }
    assert.equal(site.requests.length, 6);
    assert.match(site.problems.map(({ what }) => what).join(), /^Requests to central that have only metadata fail/);
  }
});

test('each distinct entry of metadata is sent once an interval, also after an outage', async () => {
  const site = new ForwardSite({ central: { metadata_config: { send_interval: '5m' } } });
  const sentCount = (): number => site.requests.flatMap(({ text }) => text.match(/shared|own_\d/g) ?? []).length;
  const scrapeFor = async (minutes: number): Promise<void> => {
    for (let minute = 0; minute < minutes; minute++) {
      await site.scrape(1, ['m'], 0);
      for (const own of ['own_1', 'own_2']) site.addMetadata(['shared', own]);
      await site.advance(minuteMs);
    }
  };
  site.respond = () => 503;
  await scrapeFor(10);
  site.respond = () => 204;
  await scrapeFor(4);
  assert.equal(sentCount(), 3);
  await scrapeFor(3);
  assert.equal(sentCount(), 6);
});
