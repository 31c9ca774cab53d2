// A selection leaves out series that have ended before its range, in the head and in parts. It finds them again when they get samples.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { Labels, Matcher } from '../../src/model/index.ts';
import { LimitedQueryControl } from '../../src/promql/index.ts';
import { nowMs } from '../long-range/history.ts';
import { openStore, withView, writeHistory } from '../long-range/store.ts';
import { inSession } from './pods.ts';

const agoMs = (minutes: number): number => nowMs - minutes * minuteMs;

for (const place of ['the head', 'a part']) {
  test(`series of ${place} that have ended are not selected, until they resume or get a late sample`, async () => {
    const world = await openStore();
    const write = (pod: string, ...minutesAgo: number[]): Promise<void> => {
      const points = minutesAgo.map((minutes) => ({ timeMs: agoMs(minutes), value: 1 }));
      return writeHistory(world, [{ labels: Labels.of({ __name__: 'up', pod }), points }]);
    };
    const podsOf = async (fromMinutesAgo: number, toMinutesAgo = 0): Promise<string[] | undefined> => {
      const matchers = [new Matcher('__name__', '=', 'up')];
      const request = { matchers, startMs: agoMs(fromMinutesAgo), endMs: agoMs(toMinutesAgo) };
      const [selection] = await withView(world, (view) => view.select([request], new LimitedQueryControl()));
      return selection?.series.map(({ labels }) => labels.get('pod'));
    };
    await write('alive', 40, 1);
    await write('ended', 40, 15);
    await write('resumed', 40, 20);
    await write('late', 60, 50);
    if (place === 'a part') await world.clock.runUntil(world.storage.ingester.flushNow());
    assert.deepEqual(await podsOf(5), ['alive']);
    assert.deepEqual(await podsOf(15), ['alive', 'ended']);
    await write('resumed', 2);
    assert.deepEqual(await podsOf(5), ['alive', 'resumed']);
    await write('late', 30, 35);
    assert.ok((await podsOf(35, 33))?.includes('late'));
  });

  test(`series of ${place} that have ended do not make a small query seem large`, async () => {
    const world = await openStore();
    // In label order, every sixteenth series is alive.
    const history = Array.from({ length: 1024 }, (_, i) => ({
      labels: Labels.of({ __name__: 'up', handler: `h${i >> 4}`, pod: `p${i % 16}` }),
      points: [40, i % 16 === 0 ? 1 : 20].map((minutes) => ({ timeMs: agoMs(minutes), value: 1 })),
    }));
    await writeHistory(world, history);
    if (place === 'a part') await world.clock.runUntil(world.storage.ingester.flushNow());
    const matchers = [new Matcher('__name__', '=', 'up')];
    const requests = [5, 30].map((minutes) => ({ matchers, startMs: agoMs(minutes), endMs: nowMs }));
    const [alive = 0, all] = await inSession(world, (session) =>
      session.countSeries(requests, new LimitedQueryControl()),
    );
    assert.ok(alive >= 32 && alive <= 128, `${alive} instead of about 64`);
    assert.equal(all, 1024);
  });
}
