// What a read asks of other members, in a simulated cluster. The simulator's cases check the answers while marks change.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { series, Stage } from '../../../sim/cluster/stage.ts';
import { ByteReader, minuteMs, secondMs, TimbalaError } from '../../base/index.ts';
import type { PeerLinks } from '../contracts.ts';

async function clusterOf(nodesCount: number) {
  const topics: string[] = [];
  const links = (inner: PeerLinks): PeerLinks =>
    Object.assign(Object.create(inner) as PeerLinks, {
      request: (...[to, frame, ...rest]: Parameters<PeerLinks['request']>) => {
        if (frame.kind === 'marks' || frame.kind === 'read') topics.push(new ByteReader(frame.body).string());
        return inner.request(to, frame, ...rest);
      },
    });
  const stage = await Stage.set(1, { links }, nodesCount);
  /** The number of requests of a read of the last minute, by topic. */
  const read = async (at = 'n0'): Promise<Record<string, number>> => {
    const { nowMs } = stage.cluster;
    topics.length = 0;
    const selection = { fromMs: nowMs - minuteMs, toMs: nowMs, wanted: new Uint8Array() };
    assert.deepEqual((await stage.finish(stage.node(at).read(selection))).warnings, []);
    return Object.fromEntries([...Map.groupBy(topics, (topic) => topic)].map(([topic, all]) => [topic, all.length]));
  };
  return { stage, read };
}

test('while marks are steady, a read is one request for each member; after a change it asks first', async () => {
  const { stage, read } = await clusterOf(5);
  const asking = stage.other();
  const first = await read(asking);
  const sourcesCount = first['read-named'] ?? 0;
  assert.equal(first['marks-changed'], 4);
  const { 'marks-changed': besideCount = 0, ...shares } = await read(asking);
  assert.deepEqual([shares, besideCount], [{ 'read-named': sourcesCount }, 4 - sourcesCount]);

  stage.write(asking, { ...stage.cluster.newSample(series), timestampMs: stage.cluster.nowMs - 5 * secondMs });
  await stage.pass(100);
  const { counters } = stage.node(asking).reader;
  await read(asking);
  assert.deepEqual([counters.early, counters.stale], [2, 1], 'the read begins again');
  assert.equal(stage.node(asking).reader.fallbacksCounts.backlog_changed, 1);
  assert.equal((await read(asking))['marks-changed'], 4);
  assert.equal(counters.early, 2);
  await read(asking);
  assert.deepEqual([counters.early, counters.stale], [3, 1]);
  stage.end();
});

test('members without a share confirm too, and one that is down is asked first from then on', async () => {
  const { stage, read } = await clusterOf(3);
  const { counters } = stage.node('n0').reader;
  await read();
  assert.deepEqual(await read(), { 'marks-changed': 2 });
  assert.deepEqual([counters.early, counters.stale], [1, 0]);
  stage.cluster.crash('n1');
  for (let count = 0; count < 3; count++) await read();
  assert.deepEqual([counters.early, counters.stale], [2, 1]);
  stage.end();
});

test('a member that declines an aggregation tells the code of the cause', async () => {
  const { stage } = await clusterOf(5);
  for (const [causeCode, reason] of [
    ['PARTIAL_INEXACT', 'inexact'],
    ['FRAGMENT_UNKNOWN', 'old_member'],
  ] as const) {
    for (const { state } of stage.cluster.nodes) {
      state.store.read = () => {
        throw new TimbalaError('READ_NOT_SHARED', { what: 'QUERY_TIMEOUT: the text does not count', causeCode });
      };
    }
    const reach = { startMs: 0, stepMs: 1, stepsCount: 1, beforeMs: 0, afterMs: 0 };
    const selection = { fromMs: 0, toMs: 0, wanted: new Uint8Array() };
    const stream = stage.node('n0').reader.open({ selection, request: { kind: 'push-down', reach } }, minuteMs);
    await stage.finish(stream.next());
    const outcome = await stage.finish(stream.next());
    assert.equal(outcome.kind === 'declined' && outcome.fallback.reason, reason);
  }
  stage.end();
});
