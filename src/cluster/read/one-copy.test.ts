// Reads of one copy, in a simulated cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionOf } from '../../../sim/cluster/data.ts';
import { series, Stage } from '../../../sim/cluster/stage.ts';
import { minuteMs, secondMs } from '../../base/index.ts';
import type { PeerLinks } from '../contracts.ts';

test('a read of one copy asks one owner, none at an owner, and another if the first is down', async (t) => {
  const asked: string[] = [];
  const links = (inner: PeerLinks): PeerLinks =>
    Object.assign(Object.create(inner) as PeerLinks, {
      request: (...[to, frame, ...rest]: Parameters<PeerLinks['request']>) => {
        if (frame.kind === 'marks' || frame.kind === 'read') asked.push(to);
        return inner.request(to, frame, ...rest);
      },
    });
  const stage = await Stage.set(1, { links }, 5);
  t.after(() => stage.end());
  stage.write(stage.other(), stage.cluster.newSample(series));
  await stage.pass(secondMs);
  await stage.read(stage.other());
  /** The node that has given the sample. */
  const read = async (at: string): Promise<string | undefined> => {
    asked.length = 0;
    const selection = { fromMs: 0, toMs: stage.cluster.nowMs, wanted: new Uint8Array() };
    const stream = stage
      .node(at)
      .reader.open({ selection, request: { kind: 'one-copy', partition: partitionOf(series) } }, minuteMs);
    let source: string | undefined;
    for (let event = await stream.next(); event.kind === 'plan' || event.kind === 'frame'; event = await stream.next())
      source = event.kind === 'frame' ? event.from : event.own[0] && at;
    return source;
  };
  assert.deepEqual([await stage.finish(read(stage.other())), asked], [stage.owner(0), [stage.owner(0)]]);
  assert.deepEqual([await stage.finish(read(stage.owner(2))), asked], [stage.owner(2), []]);
  stage.cluster.crash(stage.owner(0));
  assert.equal(await stage.finish(read(stage.other())), stage.owner(1));
  assert.deepEqual([await stage.finish(read(stage.other())), asked], [stage.owner(1), [stage.owner(1)]]);
});
