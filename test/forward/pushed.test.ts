// Pushed requests in the queue, in virtual time: what is sent of them, and the times of their gaps.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { dayMs, hourMs, kib, mib, minuteMs, secondMs, SeededRandom } from '../../src/base/index.ts';
import type { MemberStore } from '../../src/forward/index.ts';
import { encodeHistogramMessage, encodeWriteRequest } from '../../src/wire/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { oneSample } from '../fixtures/server/node.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { ForwardSite, goldenDisk, smallDisk, startMs } from './site.ts';

const entries = { central: { pushed: true }, plain: {} };
const requestOf = (timeMs: number, labels = {}) =>
  encodeWriteRequest([oneSample({ __name__: 'm', ...labels }, timeMs, 1)]);
const gapsOf = (site: ForwardSite, name = 'central') =>
  site.forwarder.report().gaps.filter(({ entry }) => entry === name);

test('only an entry with the key gets pushed samples, and one from the future makes no other one late', async () => {
  const site = new ForwardSite(entries);
  const timesMs = [startMs - 30 * dayMs, startMs + hourMs, startMs + 9 * minuteMs];
  for (const timeMs of timesMs) site.push(requestOf(timeMs), timeMs);
  site.push(requestOf(startMs, { __tenant__: 'bank' }));
  await site.advance(secondMs);
  assert.deepEqual([site.timesAt(), site.timesAt('plain')], [timesMs.toSorted((a, b) => a - b), []]);
  assert.deepEqual([site.counts, site.gapReasons], [{ sent: 3, invalid: 1 }, []]);
});

/** Rejects a whole request for one sample that is older than the last of its series, as Prometheus does. */
function strictly(): ForwardSite['respond'] {
  const newestMs = new Map<string, number>();
  return (samples) => {
    if (samples.some(({ labels, timeMs }) => timeMs < (newestMs.get(`${labels}`) ?? 0)))
      return { status: 400, body: 'out of order sample' };
    for (const { labels, timeMs } of samples) newestMs.set(`${labels}`, timeMs);
    return 204;
  };
}

test('late and repeated samples are sent, and only their refusal makes a gap', async () => {
  for (const isStrict of [false, true]) {
    const site = new ForwardSite({ central: { pushed: true } });
    if (isStrict) site.respond = strictly();
    const series = [startMs, startMs - hourMs, startMs, startMs + 1].map((timeMs) =>
      oneSample({ __name__: 'm', job: 'j', instance: 'i' }, timeMs, 1),
    );
    site.push(encodeWriteRequest(series), startMs - hourMs, startMs + 1);
    await site.advance(secondMs);
    assert.deepEqual(site.timesAt(), [startMs, startMs + 1, ...(isStrict ? [] : [startMs - hourMs, startMs])]);
    assert.deepEqual(
      gapsOf(site).map(({ reason, fromMs, toMs, selectors }) => [reason, fromMs, toMs, selectors]),
      isStrict ? [['rejected', startMs - hourMs, startMs, ['{job="j",instance="i"}']]] : [],
    );
  }
});

test('late samples of many targets cost one request a round, without a pause, also if they are refused', async () => {
  const site = new ForwardSite({ central: { pushed: true } });
  site.respond = strictly();
  const roundsCount = 100;
  for (let round = 1; round <= roundsCount; round++) {
    const both = [round, -round].flatMap((laterMs) =>
      Array.from({ length: 20 }, (_, n) => oneSample({ __name__: 'm', instance: `h${n}` }, startMs + laterMs, 1)),
    );
    site.push(encodeWriteRequest(both));
    await site.advance(30);
  }
  assert.deepEqual([site.requests.length, site.counts], [2 * roundsCount, { sent: 2000, rejected: 2000 }]);
});

test('what a Timbala has skipped is rejected, also if the reasons are cut off, but not what it has dropped', async () => {
  const limit = { reason: 'SERIES_LIMIT', text: 'too many series', samplesCount: 2 };
  const dropped = { reason: 'DROPPED', text: 'dropped', samplesCount: 1 };
  const responses = [
    [200, '2', JSON.stringify([limit, dropped]), /too many series"/],
    [200, '2', JSON.stringify([limit, dropped]).slice(0, 45), /too many/],
    [204, '2', '', /no reason/],
    [200, '0', JSON.stringify([dropped]), /^$/],
  ] as const;
  for (const [status, skipped, body, told] of responses) {
    const site = new ForwardSite({ central: { pushed: true } });
    site.respond = () => ({ status, headers: { 'x-timbala-skipped-samples': skipped }, body });
    site.push(encodeWriteRequest(['a', 'b', 'c'].map((name) => oneSample({ __name__: name }, startMs, 1))));
    await site.advance(minuteMs);
    assert.deepEqual(
      [site.requests.length, site.counts],
      [1, skipped === '0' ? { sent: 3 } : { sent: 1, rejected: 2 }],
    );
    assert.match(site.problems.map(({ what }) => what).join(), told);
  }
});

test('a member finds out that its receiver is strict, without a gap, and asks a lenient one only hourly', async () => {
  const site = new ForwardSite({ central: { pushed: true } }, new SimDisk(), 16 * mib, true);
  const pushFor = async (minutesCount: number): Promise<void> => {
    for (let minute = 0; minute < minutesCount; minute++) {
      site.push(requestOf(site.clock.nowMs()));
      await site.advance(minuteMs);
    }
  };
  site.respond = strictly();
  await pushFor(2);
  assert.match(site.problems.map(({ remedy }) => remedy).join(), /out_of_order_time_window/);
  assert.deepEqual([site.counts, site.gapReasons], [{ sent: 2 }, []]);
  site.respond = () => 204;
  await pushFor(50);
  assert.deepEqual([site.problems, site.requests.length], [[], 52 + 2]);
});

test('samples that keep coming back show on Status', async () => {
  const site = new ForwardSite({ central: { pushed: true } });
  for (let turn = 0; turn < 100; turn++) {
    if (turn === 50) assert.deepEqual(site.problems, []);
    site.push(requestOf(startMs));
    await site.advance(secondMs);
  }
  assert.match(site.problems.map(({ remedy }) => remedy).join(), /end that loop/);
  await site.advance(minuteMs);
  assert.deepEqual(site.problems, []);
});

test('the backlog and the gaps of a member that is gone become gaps of another one, also after its restart', async () => {
  const member = new ForwardSite(entries);
  member.respond = () => 503;
  member.push(requestOf(startMs - dayMs), startMs - dayMs);
  member.forwarder.noteLost({ reason: 'memory', pushedTo: 'default', fromMs: 5, toMs: 7 });
  await member.advance(secondMs);
  const lost = { name: 'lost', store: 'old' };
  const unheard = { name: 'unheard', store: 'other' };
  const site = new ForwardSite({ central: { pushed: true } });
  site.forwarder.settleDebts([lost, unheard]);
  site.forwarder.hearDebt({ ...lost, ...member.forwarder.debt() });
  await site.advance(hourMs);
  await site.forwarder.stop();
  site.restart();
  const settled = (members: readonly MemberStore[]) => {
    site.forwarder.settleDebts(members);
    return gapsOf(site).map(({ formerMember, fromMs, toMs }) => [formerMember, fromMs, toMs]);
  };
  assert.deepEqual(settled([lost, unheard]), []);
  assert.deepEqual(settled([{ name: 'lost', store: 'new' }]), [
    [undefined, 5, 7],
    ['lost', startMs - dayMs, site.clock.nowMs()],
    ['unheard', startMs - 5 * minuteMs, site.clock.nowMs()],
  ]);
  assert.match(site.problems.at(-1)?.what ?? '', /the queue of the member unheard is gone/);
});

test('a debt is told as version 29 tells it', async () => {
  const member = new ForwardSite({ central: { pushed: true } });
  member.forwarder.expect({ fromMs: 0, toMs: 3_599_999 });
  const golden = '{"unsent":[{"entry":"central","fromMs":0,"toMs":1767225600000}],"gaps":[]}';
  assert.equal(JSON.stringify(member.forwarder.debt()), golden);
});

test('a request of 2.0 keeps its replica label and its metadata, and histograms that stay behind are counted', async () => {
  const site = new ForwardSite(entries);
  site.follow(entries, { __replica__: 'own', site: 'north' });
  const [histogram = assert.fail()] = countingHistograms(new SeededRandom(1), 1, 9);
  const metadata = { type: 1, help: 'Counts orders.', unit: '' };
  const request = encodeSymbolizedRequest([
    { labels: ['__name__', 'm', '__replica__', 'a'], timestampsMs: [startMs], values: Float64Array.of(7), metadata },
    { labels: ['__name__', 'h'], histograms: [encodeHistogramMessage(histogram, startMs)] },
  ]);
  site.push(request, startMs, startMs, 2);
  await site.advance(secondMs);
  assert.deepEqual(
    site.accepted.get('central')?.map(({ labels, value }) => `${labels} ${value}`),
    ['m{__replica__="a", site="north"} 7'],
  );
  assert.deepEqual(site.counts, { sent: 1, native_histograms: 1 });
  assert.match(site.requests.map(({ text }) => text).join(), /Counts orders/);
});

test('one series with more samples than a round has room for arrives whole and in order, also after a failure', async () => {
  const site = new ForwardSite(entries, undefined, 4 * mib);
  const timestampsMs = Array.from({ length: 2000 }, (_, index) => startMs - hourMs + index);
  const labels = ['__name__', 'm', 'long', 'x'.repeat(kib)];
  site.respond = () => (site.requests.length === 2 ? 503 : 204);
  site.push(encodeWriteRequest([{ labels, timestampsMs, values: new Float64Array(timestampsMs.length) }]));
  site.add([['m']]);
  await site.advance(minuteMs);
  assert.deepEqual([site.timesAt(), site.gapReasons, site.entry.delayMs], [[...timestampsMs, startMs], [], 0]);
  assert.ok(site.requests.every(({ samples }) => samples.length * kib < mib));
});

test('a body that cannot be read becomes a gap, and the entry goes on', async () => {
  const site = new ForwardSite(entries);
  const pushed = { version: 1, times: { fromMs: startMs - hourMs, toMs: startMs } } as const;
  // The length 0, padded to ten bytes, which the same decompressor reads for both.
  const body = Uint8Array.of(...Array<number>(9).fill(128), 0);
  site.forwarder.append([{ tenant: 'default', queuedMs: startMs, pushed, body }]);
  await site.advance(secondMs);
  assert.deepEqual(site.gapReasons, []);
  site.forwarder.append([{ tenant: 'default', queuedMs: startMs, pushed, body: body.subarray(0, -1) }]);
  site.push(requestOf(startMs));
  await site.advance(secondMs);
  assert.deepEqual([site.timesAt(), site.gapReasons], [[startMs], ['damaged']]);
});

test('the gap of a dropped segment has the times of its pushed samples, also after a restart', async () => {
  for (const offsetMs of [-3 * dayMs, 9 * minuteMs]) {
    const site = new ForwardSite(entries, smallDisk());
    site.respond = () => 503;
    const timesMs: number[] = [];
    for (let index = 0; index < 60; index++) {
      timesMs.push(site.clock.nowMs() + offsetMs);
      site.push(requestOf(site.clock.nowMs() + offsetMs), site.clock.nowMs() + offsetMs);
      await site.advance(10 * secondMs);
      if (index !== 15) continue;
      await site.clock.runUntil(site.forwarder.stop());
      site.restart();
    }
    site.respond = () => 204;
    await site.advance(minuteMs);
    assert.ok(site.missingAmong(timesMs).includes(startMs + offsetMs));
    assert.ok(gapsOf(site, 'plain').every(({ fromMs }) => fromMs > startMs - hourMs));
  }
});

test('the queue holds about as long an outage as it says', async () => {
  const site = new ForwardSite(entries, Object.assign(new SimDisk(), { capacityBytes: 256 * kib }));
  const pushOne = (): Promise<void> => {
    site.push(requestOf(site.clock.nowMs()));
    return site.advance(10 * secondMs);
  };
  assert.equal(site.forwarder.report().outageMsMax, undefined);
  for (let index = 0; index < 12; index++) await pushOne();
  const { outageMsMax = 0 } = site.forwarder.report();
  const beganMs = site.clock.nowMs();
  site.respond = () => 503;
  while (site.gapReasons.length === 0) await pushOne();
  const share = (site.clock.nowMs() - beganMs) / outageMsMax;
  assert.ok(share > 0.85 && share < 1.15, `${share}`);
});

test('a queue with pushed requests of both versions is sent', async () => {
  const site = new ForwardSite(entries, goldenDisk('queue-1-pushed.json'));
  await site.advance(minuteMs);
  assert.deepEqual([site.timesAt(), site.timesAt('plain')], [[startMs - dayMs, startMs - hourMs, startMs], [startMs]]);
  assert.deepEqual(
    gapsOf(site).map(({ reason, fromMs }) => [reason, fromMs]),
    [['crash', startMs - 5 * minuteMs]],
  );
});
