// How long writes, vouchers and reads wait, in a simulated cluster with the timing of production. The simulator's cases check the answers
// after each fault.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { encodeSamples } from '../../../sim/cluster/data.ts';
import type { Plant } from '../../../sim/cluster/process.ts';
import { series, Stage } from '../../../sim/cluster/stage.ts';
import { ByteReader, minuteMs, secondMs } from '../../base/index.ts';
import { sleep } from '../../ports/index.ts';
import type { PeerLinks } from '../contracts.ts';
import { defaultClusterTiming as timing } from '../timing.ts';

/** Without a delay, a write or a read takes less. */
const usualMs = 30;

/** n1 coordinates the writes, which reach n2 after `late.ms`. */
async function clusterOf(t: TestContext, plant: Plant = {}) {
  const late = { ms: 0 };
  const topics = new Set<string>();
  const links = (inner: PeerLinks): PeerLinks =>
    Object.assign(Object.create(inner) as PeerLinks, {
      request: async (...[to, frame, ...rest]: Parameters<PeerLinks['request']>) => {
        topics.add(new ByteReader(frame.body).string());
        if (to === 'n2' && frame.kind === 'write') await sleep(cluster.world.clock, late.ms);
        return inner.request(to, frame, ...rest);
      },
    });
  const stage = await Stage.set(1, { ...plant, links, timing: { ...timing, ...plant.timing } }, 3);
  const { cluster } = stage;
  t.after(() => assert.deepEqual(stage.end(), []));
  await stage.pass(5 * secondMs);
  const timed = async <Result>(work: Promise<Result>): Promise<[Result, number]> => {
    const beganMs = cluster.world.nowMs;
    return [await stage.finish(work), cluster.world.nowMs - beganMs];
  };
  const write = async (): Promise<void> => {
    const node = stage.node('n1');
    const sample = cluster.scraped(series);
    cluster.checker.sent([sample], cluster.world.nowMs);
    const [, tookMs] = await timed(node.write(await node.state.store.decode(encodeSamples([sample]))));
    cluster.checker.acked([sample], cluster.world.nowMs - tookMs, cluster.world.nowMs - 0.001);
    assert.ok(tookMs < usualMs, `a write has taken ${tookMs} ms`);
  };
  const read = async (at = 'n2', isLarge = true) => {
    const [answer, tookMs] = await timed(cluster.readAt(stage.node(at), false, true, { isLarge, lastMs: minuteMs }));
    return { reason: answer?.vouched?.fallback?.reason, sourcesCount: answer?.frames.length, tookMs };
  };
  await write();
  // The first write changes the cluster state, which would cost the next one a second round trip.
  await stage.pass(15 * secondMs);
  return { stage, late, topics, write, read };
}

test('a read waits for the last owner of a write instead of the write, and then asks one owner', async (t) => {
  const { late, write, read } = await clusterOf(t);
  late.ms = 80;
  for (const at of ['n0', 'n1', 'n2']) {
    await write();
    const { reason, sourcesCount, tookMs } = await read(at);
    assert.deepEqual([reason, sourcesCount], [undefined, 1]);
    assert.ok(tookMs > late.ms - usualMs && tookMs < late.ms + usualMs, `${tookMs} ms`);
  }
});

test('it does not wait for writes that are acknowledged after its question', async (t) => {
  const { stage, late, read } = await clusterOf(t);
  late.ms = 80;
  for (let atMs = 0; atMs < secondMs; atMs += 10)
    stage.cluster.world.schedule(atMs, () => stage.write('n1', stage.cluster.scraped(series)));
  for (let count = 0; count < 8; count++) assert.equal((await read()).reason, undefined);
});

test('after 100 ms the voucher tells a later time, for this read only, and its member does not count as slow', async (t) => {
  const { stage, late, write, read } = await clusterOf(t, { timing: { firstStragglerMsMin: 0 } });
  late.ms = 600;
  await write();
  for (let count = 0; count < 3; count++) {
    const { reason, tookMs } = await read();
    assert.equal(reason, 'write_pending');
    assert.ok(tookMs >= timing.voucherWaitMsMax && tookMs < timing.voucherWaitMsMax + usualMs, `${tookMs} ms`);
  }
  await stage.pass(late.ms);
  assert.equal((await read()).reason, undefined);
  assert.equal(stage.node('n2').reader.counters.slowSources, 0);
});

test('no read waits while an owner is overdue, and a small one never does', async (t) => {
  const { stage, late, write, read } = await clusterOf(t);
  late.ms = 5 * secondMs;
  await write();
  assert.ok((await read('n2', false)).tookMs < usualMs);
  await stage.pass(timing.hintAfterMs);
  await write();
  const { reason, tookMs } = await read();
  assert.deepEqual([reason, tookMs < usualMs], ['write_pending', true]);
});

test('vouchers that change do not cost small reads their recalled surveys', async (t) => {
  const { stage, late, write, read } = await clusterOf(t);
  const { counters } = stage.node('n2').reader;
  await read();
  await read();
  await stage.pass(timing.steadyMarksMs);
  late.ms = 300;
  await write();
  await read();
  await read('n2', false);
  assert.deepEqual([counters.early, counters.stale], [1, 0]);
});

test('after a restart, only the samples up to the newest stored one are in doubt', async (t) => {
  const { stage, write, read } = await clusterOf(t);
  stage.cluster.crash('n1');
  stage.cluster.start('n1', ['n0']);
  await stage.pass(10 * secondMs);
  await write();
  assert.equal((await read()).reason, 'recent_change');
  await stage.pass(minuteMs - 5 * secondMs);
  assert.deepEqual(await read().then(({ reason, sourcesCount }) => [reason, sourcesCount]), [undefined, 1]);
});
