// Every fault of faults.ts in every rewrite, except the wrong values of planted-values.long.test.ts.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BucketSite } from '../bucket/site.ts';
import { changes, PlantedFault } from './faults.ts';
import { assertNothingWrong, testPlantedFaults, writeAndSettle } from './planted.ts';

testPlantedFaults(changes.filter((change) => change !== 'value'));

test('a member takes no copy that goes wrong, takes writes meanwhile, and is filled when the bug has gone', async (t) => {
  const site = await BucketSite.empty(t, { nodesCount: 4, bucket: 'off' });
  await writeAndSettle(site);
  {
    const isVictim = (text: string): boolean => text.startsWith('meter');
    using fault = new PlantedFault({ input: 'parts', side: 'writer', change: 'value', isLasting: true, isVictim });
    await site.node(0).stop();
    site.node(0).wipe();
    await site.site.startAll();
    await site.write([Math.floor(site.around.nowMs)]);
    await site.around.wait(5000);
    assert.ok(fault.hitsCount > 0, 'the fault has struck');
    await assertNothingWrong(site);
  }
  await site.until('the members agree', () => site.isCalm());
  await site.node(1).stop();
  assert.equal(await site.warnersCount(), 0);
});
