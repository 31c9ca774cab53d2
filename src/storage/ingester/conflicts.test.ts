// The work of finding conflicts is bounded. test/view/conflicts.long.test.ts shows what whole nodes find.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { secondMs } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import { SystemRandom } from '../../node/index.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { Generations } from '../head/generations.ts';
import { Conflicts } from './conflicts.ts';
import { defaultIngesterLimits } from './limits.ts';

const seriesCount = 30_000;

test('of a flood of late rows only some are examined, and more as time passes', async () => {
  const clock = new SimClock(0);
  const conflicts = new Conflicts(clock, new TestLog());
  const generation = new Generations({
    module: loadTestModule('head'),
    random: new SystemRandom(),
    limits: defaultIngesterLimits,
  }).open(1, 0);
  const { head } = generation.live;
  const refs = Uint32Array.from({ length: seriesCount }, (_, i) =>
    head.register(encodeLabels(Labels.of({ i: `${i}` })), new Uint8Array(Uint32Array.of(i, i, i, i).buffer)),
  );
  /** The number of late rows, and of the conflicts that are found. */
  const send = (timeMs: bigint, bits: bigint): [number, number] => {
    const staged = head.stage(seriesCount, seriesCount);
    staged.refs.set(refs);
    staged.samplesEnd.set(refs.map((_, i) => i + 1));
    staged.timestampsMs.fill(timeMs);
    staged.valueBits.fill(bits);
    const { total } = conflicts;
    const { lateRows } = head.append(generation.slot);
    conflicts.examine(generation, lateRows);
    return [lateRows.length, conflicts.total - total];
  };
  assert.deepEqual([send(1n, 1n), send(2n, 1n), send(2n, 1n)].flat(), [0, 0, 0, 0, 0, 0], 'in order, and repeated');
  const [lateCount, foundCount] = send(2n, 2n);
  assert.equal(lateCount, seriesCount);
  assert.ok(foundCount > 5000 && foundCount < seriesCount / 2, `${foundCount}`);
  assert.deepEqual(send(2n, 3n), [seriesCount, 0]);
  await clock.advance(secondMs);
  const [, laterCount] = send(2n, 4n);
  assert.ok(laterCount > 500 && laterCount < 2000, `${laterCount}`);
});
