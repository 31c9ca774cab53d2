// Bugs that releases have had, put back into the source as it is loaded. The check of a flush finds each, and no sample is lost.
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { test } from 'node:test';

const bugs = new Map([
  ['if (known?.startMs === startMs) return known.id;', 'if (known) return known.id;'],
  ['Object.is(bound, b.customBounds[i])', 'bound === b.customBounds[i]'],
  ['withOtherZeros(encoded).find(', '[].find('],
  ['if (cellsCount <= cellsPerBucketMax * bucketsCount)', 'if (true)'],
]);

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!/\/src\/(?:storage\/part|model)\//.test(url)) return loaded;
    const source = bugs.entries().reduce((text, [right, wrong]) => text.replace(right, wrong), String(loaded.source));
    return { ...loaded, source };
  },
});

const { onBug } = await import('../../src/base/index.ts');
const { SimDisk } = await import('../../sim/disk.ts');
const { body, openWorld, readAll } = await import('../crash/world.ts');
const { oneLane } = await import('../support/lanes.ts');
const { borrowedTimes, changingZeros, logInto, modelOf, scatteredBuckets } = await import('./support.ts');

for (const [name, samples, series] of [
  ['0.3.0 took the timestamps of another slot', borrowedTimes(), 3],
  ['0.4.0 wrote a column for each bucket', scatteredBuckets(1), 1],
  ['0.4.0 took 0 for −0', changingZeros(2), 2],
] as const) {
  test(`release ${name}`, async () => {
    using _planted = onBug(() => undefined);
    const lines: string[] = [];
    const world = await openWorld(new SimDisk(), { log: logInto(lines), limits: oneLane });
    for (let from = 0; from < samples.length; from += 1000)
      await world.clock.runUntil(world.storage.ingester.write(body(samples.slice(from, from + 1000))));
    await world.clock.runUntil(world.storage.ingester.flushNow());
    assert.match(
      lines.join('\n'),
      new RegExp(`^rewrite-mismatch .*series="${series}"[^]*^rewrite-recovered .*simpler encoding`, 'm'),
    );
    assert.equal(world.storage.compactor.status().partSamplesCount, samples.length);
    assert.deepEqual(await readAll(world), modelOf(samples));
  });
}
