import assert from 'node:assert/strict';
import { test } from 'node:test';
import { series, Stage } from '../../../sim/cluster/stage.ts';
import { addPartition, partitionsBytes, partitionsCount, secondMs } from '../../base/index.ts';
import { decisions } from '../decisions.ts';
import { ReceivedBitmaps, SentBitmaps } from './named-bitmaps.ts';

test('a bitmap goes to each member once, an equal one by its name, and a few partitions as a list', () => {
  const sent = new SentBitmaps(decisions);
  const received = new ReceivedBitmaps(partitionsCount);
  const isWhole = (member: string, bitmap: Uint8Array): boolean => {
    const told = sent.tell(member, bitmap);
    assert.deepEqual(received.resolve(told), bitmap);
    return told.bitmap !== undefined;
  };
  const dense = new Uint8Array(partitionsBytes).fill(5);
  const few = new Uint8Array(partitionsBytes);
  for (const partition of [0, 65_535]) addPartition(few, partition);
  assert.deepEqual(
    [
      isWhole('a', dense),
      isWhole('a', dense.slice()),
      isWhole('b', dense),
      isWhole('a', dense.with(9, 4)),
      isWhole('a', few),
    ],
    [true, false, true, true, false],
  );
  assert.throws(() => new ReceivedBitmaps(partitionsCount).resolve(sent.tell('a', dense)), {
    code: 'PEER_BITMAP_UNKNOWN',
  });
  sent.forget('a');
  assert.ok(isWhole('a', dense));
});

test('members that have restarted get their bitmaps again, and are not taken for failed', async () => {
  const stage = await Stage.set(1, {}, 5);
  const asking = stage.other();
  stage.write(asking, stage.cluster.newSample(series));
  await stage.pass(5 * secondMs);
  await stage.read(asking);
  for (const rank of [0, 1, 2]) {
    stage.cluster.crash(stage.owner(rank));
    stage.cluster.start(stage.owner(rank), [asking]);
    await stage.pass(secondMs);
  }
  await stage.pass(5 * secondMs);
  await stage.read(asking);
  assert.equal(stage.node(asking).reader.counters.failedSources, 0);
  assert.deepEqual(stage.end(), []);
});
