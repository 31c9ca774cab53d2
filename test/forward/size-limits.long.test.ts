// Receivers that refuse a request for its size or for the rate, and accept its samples in smaller ones.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { ForwardSite, names, type SiteResponse } from './site.ts';

const overTheRate = { status: 429, body: 'the tenant exceeded the ingestion rate limit' };

/** Lets the receiver take `costOf` tokens for a request from a bucket, or respond with `refusal`. */
function limitRate(
  site: ForwardSite,
  { perSecond, burstCount }: { perSecond: number; burstCount: number },
  refusal: SiteResponse,
  costOf = (samplesCount: number) => samplesCount,
): void {
  let tokens = burstCount;
  let countedMs = site.clock.nowMs();
  site.respond = ({ length }) => {
    tokens = Math.min(burstCount, tokens + (perSecond * (site.clock.nowMs() - countedMs)) / secondMs);
    countedMs = site.clock.nowMs();
    if (costOf(length) > tokens) return refusal;
    tokens -= costOf(length);
    return 204;
  };
}

test('a limit on the size of requests is learnt, and costs no sample', async () => {
  const site = new ForwardSite();
  let refusedCount = 0;
  site.respond = ({ length }) => (length > 30 && ++refusedCount ? 413 : 204);
  await site.scrape(10, names(200), 5 * secondMs);
  assert.deepEqual(site.counts, { sent: 2000 });
  assert.ok(refusedCount < 6, `${refusedCount}`);
});

test('a limit that the response does not name is learnt too, for a large target and for many small ones', async () => {
  const cases = [
    [400, 150, 1, 600],
    [400, 20, 1, 100],
    [422, 150, 100, 6],
    [403, 150, 100, 6],
    [504, 150, 100, 6],
  ] as const;
  for (const [status, samplesMax, targetsCount, seriesCount] of cases) {
    const site = new ForwardSite();
    site.respond = ({ length }) => (length > samplesMax ? status : 204);
    for (let count = 0; count < 12; count++) {
      site.add(
        names(targetsCount).map(() => names(seriesCount)),
        { instances: names(targetsCount) },
      );
      await site.advance(5 * secondMs);
    }
    const refusedLately = site.requests.filter(
      ({ atMs, samples }) => samples.length > samplesMax && atMs > site.clock.nowMs() - 20 * secondMs,
    );
    assert.deepEqual([site.counts, refusedLately.length], [{ sent: 12 * targetsCount * seriesCount }, 0], `${status}`);
  }
});

test('16 requests that exceed an unnamed limit at once lose nothing', async () => {
  for (const targetsCount of [1, 200]) {
    const site = new ForwardSite({ central: { queue_config: { max_samples_per_send: 400 } } });
    site.respond = ({ length }) => (length > 30 ? 400 : 204);
    site.add(
      names(targetsCount).map(() => names(6000 / targetsCount)),
      { instances: names(targetsCount) },
    );
    await site.advance(5 * minuteMs);
    assert.deepEqual(site.counts, { sent: 6000 }, `${targetsCount}`);
  }
});

test('a target that was refused before is halved too, when the budget allows it', async () => {
  const site = new ForwardSite();
  site.respond = (samples) => (samples.some(({ labels }) => labels.metricName === 'm7') ? 400 : 204);
  const scrape = async (count: number): Promise<void> => {
    for (let done = 0; done < count; done++) {
      site.add([names(400)], { instances: ['large'] });
      await site.advance(30 * secondMs);
    }
  };
  await scrape(4);
  const { rejected } = site.entry.counts;
  await scrape(4);
  assert.equal(site.entry.counts.rejected - rejected, 4);
  site.respond = ({ length }) => (length > 120 ? 400 : 204);
  await scrape(4);
  assert.equal(site.entry.counts.rejected - rejected, 4);
});

test('a limit on the rate loses nothing, although it lets probes through and does not name itself', async () => {
  const site = new ForwardSite({ central: { queue_config: { max_samples_per_send: 50 } } });
  limitRate(site, { perSecond: 1, burstCount: 40 }, 429);
  await site.scrape(1, names(400), 30 * minuteMs);
  assert.deepEqual([site.counts, site.gapReasons], [{ sent: 400 }, []]);
});

test('a request that exceeds the burst size is halved, and the entry keeps up', async () => {
  for (const refusal of [overTheRate, { ...overTheRate, headers: { 'retry-after': '2' } }]) {
    const site = new ForwardSite();
    limitRate(site, { perSecond: 200, burstCount: 300 }, refusal);
    await site.scrape(8, names(1000), 15 * secondMs);
    assert.deepEqual([site.counts, site.entry.delayMs], [{ sent: 8000 }, 0]);
  }
});

test('a limit on the number of requests, or a spent quota, halves nothing', async () => {
  for (const limit of [
    { perSecond: 0.5, burstCount: 1 },
    { perSecond: 0, burstCount: 1 },
  ]) {
    const site = new ForwardSite({ central: { queue_config: { max_samples_per_send: 200 } } });
    limitRate(site, limit, { ...overTheRate, headers: { 'retry-after': '2' } }, () => 1);
    await site.scrape(1, names(3000), 10 * minuteMs);
    assert.deepEqual(site.requests.filter(({ samples: { length } }) => length > 1 && length < 150).length, 0);
    assert.deepEqual(site.gapReasons, []);
  }
});

test('neither a probe nor a retry comes before the end of Retry-After', async () => {
  for (const status of [429, 503]) {
    const site = new ForwardSite();
    site.respond = () => ({ status, headers: { 'retry-after': '40' } });
    await site.scrape(1, names(10), 10 * minuteMs);
    const pausesMs = site.requests.slice(1).map(({ atMs }, index) => atMs - (site.requests[index]?.atMs ?? 0));
    assert.ok(Math.min(...pausesMs) >= 40 * secondMs, `${pausesMs}`);
  }
});
