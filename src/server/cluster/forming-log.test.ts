import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../sim/world.ts';
import { secondMs } from '../../base/index.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { FormingLog } from './forming-log.ts';

function begin() {
  const world = new SimWorld(1);
  const log = new TestLog();
  const counts = () => ({ info: log.infos.length, warn: log.lines.length });
  return { world, counts, forming: new FormingLog({ clock: world.clock, log }) };
}

test('a node that looks for its cluster tells why, and warns only after a minute', () => {
  const { world, counts, forming } = begin();
  const failFor = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      forming.notJoined('nobody responds');
      world.run(secondMs);
    }
  };
  failFor(59);
  assert.deepEqual(counts(), { info: 2, warn: 0 });
  failFor(41);
  assert.deepEqual(counts(), { info: 2, warn: 2 });
});

test('a founder warns that it is alone only if no other node has joined it within a minute', () => {
  for (const isJoined of [true, false]) {
    const { world, counts, forming } = begin();
    let reason: string | undefined = 'no other node has joined';
    forming.watchAlone(() => reason);
    world.run(50 * secondMs);
    if (isJoined) reason = undefined;
    world.run(500 * secondMs);
    assert.deepEqual(counts(), { info: 1, warn: isJoined ? 0 : 1 });
  }
});
