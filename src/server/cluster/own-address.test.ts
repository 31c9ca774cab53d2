import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { minuteMs } from '../../base/index.ts';
import { NodeNetwork } from '../../node/index.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { OwnAddress } from './own-address.ts';

test('a node follows its name to a new address, but not to a worse one or to none', async () => {
  const clock = new SimClock(0);
  let found: readonly string[] = ['10.0.0.1'];
  const resolve = async (): Promise<string[]> => (found.length > 0 ? [...found] : assert.fail('no such name'));
  const own = new OwnAddress(
    { clock, log: new TestLog(), network: Object.assign(new NodeNetwork(), { resolve }) },
    'a',
  );
  const moves: string[] = [];
  own.follow(await own.resolve(), (address) => moves.push(address));
  for (found of [['10.0.0.9', '10.0.0.1'], [], ['127.0.1.1', 'fd00::1'], ['fd00::1', '10.0.0.2'], ['10.0.0.3']])
    await clock.advance(minuteMs);
  own.stop();
  found = ['10.0.0.4'];
  await clock.advance(minuteMs);
  assert.deepEqual(moves, ['10.0.0.2', '10.0.0.3']);
});
