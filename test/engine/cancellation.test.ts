// Each search of the storage stops in the middle when its query does, and leaves nothing half done in a cache.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noCheck } from '../../src/base/index.ts';
import { columnOf, fingerprintsOf, Matcher, sortedList } from '../../src/model/index.ts';
import { LimitedQueryControl } from '../../src/promql/index.ts';
import type { ReadControl, ReadSession } from '../../src/storage/index.ts';
import { allPods, inSession, openPods, pods } from './pods.ts';

class CountingMatcher extends Matcher {
  testsCount = 0;

  override matches(value: string): boolean {
    this.testsCount++;
    return super.matches(value);
  }
}

type Count = (session: ReadSession, matchers: Matcher[], control: ReadControl) => Promise<number | undefined>;
const listOf = (matchers: Matcher[]) => ({ ...allPods, selectors: [matchers] });

const searches: Readonly<Record<string, Count>> = {
  samples: async (session, matchers, control) =>
    (await session.select([{ ...allPods, matchers }], control))[0]?.series.length,
  series: async (session, matchers, control) => (await session.series(listOf(matchers), control)).length,
  values: async (session, matchers, control) => (await session.labelValues('pod', listOf(matchers), control)).length,
  names: async (session, matchers, control) => (await session.labelNames(listOf(matchers), control)).length,
  estimate: async (session, matchers, control) => (await session.countSeries([{ ...allPods, matchers }], control))[0],
};

for (const place of ['the head', 'a part'] as const) {
  for (const [end, code] of [
    ['timeout', 'QUERY_TIMEOUT'],
    ['cancelled', 'QUERY_CANCELLED'],
  ] as const) {
    test(`a regular expression on ${place} ends with ${code} before the next value`, async () => {
      const world = await openPods(place);
      // With the zone, so few series are left that a part tests their values, and not all.
      for (const others of [[], [new Matcher('zone', '=', 'z7')]]) {
        for (const [name, count] of Object.entries(searches)) {
          const matcher = new CountingMatcher('pod', '=~', `.*7|${name}${others.length}`);
          const ask = (control: ReadControl) =>
            inSession(world, (session) => count(session, [...others, matcher], control));
          const state = () => (matcher.testsCount < 50 ? 'run' : end);
          await assert.rejects(ask(new LimitedQueryControl({ state })), { code }, name);
          assert.equal(matcher.testsCount, 50, name);
          const found = await ask(new LimitedQueryControl());
          if (name !== 'estimate') assert.equal(found, name === 'names' ? 5 : 300, name);
        }
      }
    });
  }

  test(`lists of ${place} end while their results are collected`, async () => {
    const world = await openPods(place);
    for (const count of [searches['series'], searches['values']] as Count[]) {
      let foundCount = 0;
      const control = { addBytes: () => void foundCount++, check: () => assert.equal(foundCount, 0, 'ended') };
      await assert.rejects(
        inSession(world, (session) => count(session, [], control)),
        /ended/,
      );
      assert.ok(foundCount <= 1024, `${foundCount} results`);
    }
  });

  test(`loops over the labels of a selection of ${place} end with their query`, async () => {
    await inSession(await openPods(place), async (session) => {
      let state: 'run' | 'cancelled' = 'run';
      const series =
        (await session.select([allPods], new LimitedQueryControl({ state: () => state })))[0]?.series ?? [];
      state = 'cancelled';
      const cancelled = { code: 'QUERY_CANCELLED' };
      assert.throws(() => series.map(({ labels }) => labels), cancelled);
      assert.throws(() => columnOf(series, 'pod'), cancelled);
      assert.throws(() => fingerprintsOf(series), cancelled);
    });
  });
}

test('the status of the head can be ended', async () => {
  const { clock, storage } = await openPods('the head');
  await assert.rejects(clock.runUntil(storage.reader.tsdbStatus(10, () => assert.fail('ended'))), /ended/);
});

test('the list of data files can be ended, and is right afterwards', async () => {
  const { clock, storage } = await openPods('a part');
  await assert.rejects(clock.runUntil(storage.reader.countedParts(() => assert.fail('ended'))), /ended/);
  const parts = await clock.runUntil(storage.reader.countedParts(noCheck));
  assert.equal(
    parts.reduce((sum, { seriesCount }) => sum + seriesCount, 0),
    pods.length,
  );
});

test('sorting series whose labels are already decoded can be ended', () => {
  const series = pods.map((labels) => ({ labels }));
  assert.throws(() => sortedList(series, () => assert.fail('ended')), /ended/);
});
