// Retention by selector over the real storage: what is hidden, what comes back, and when the disk gets its space.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, present, SeededRandom, windowMs } from '../../src/base/index.ts';
import { type KeepEntry, noHorizonMs, rollupAt, Rollups, type SelectorRetention } from '../../src/model/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { SimClock } from '../../sim/clock.ts';
import { body, control, histogramSample, openWorld, readAll, type Sample, startMs } from '../crash/world.ts';
import { oneLane } from '../support/lanes.ts';
import { AgedStore, asMember } from './aged-store.ts';
import { Member, oldWindow } from './piece-members.ts';

const keep = (series: string, days: number): KeepEntry => ({
  selector: JSON.stringify([['series', '=~', series]]),
  keepMs: days * dayMs,
});
const want = (store: AgedStore, ...entries: KeepEntry[]): Promise<void> =>
  store.run(store.world.storage.compactor.wantRetention({ documentVersion: 1, entries }));
const inForce = (series: string, hiddenBeforeMs: number, removedBeforeMs = noHorizonMs): SelectorRetention => ({
  version: 1,
  restedMs: 0,
  relaxedCount: 0,
  entries: [{ ...keep(series, 1), hiddenBeforeMs, restingBeforeMs: hiddenBeforeMs, removedBeforeMs }],
});

const histogram = present(countingHistograms(new SeededRandom(1), 1, 9)[0], 'a histogram');
/** Series 0 and 1 have floats, and series 2 has histograms. */
const samplesAt = (timestampMs: number): Sample[] => [
  ...[0, 1].map((series) => ({ series, timestampMs, bits: 1n })),
  histogramSample(2, timestampMs, histogram),
];
/** The middle of a window of 32 days. */
const middleMs = oldWindow.startMs + 16 * dayMs;
const oldTimesMs = [oldWindow.startMs - dayMs, middleMs - 9 * dayMs, middleMs + 9 * dayMs];
const middleDays = (startMs - middleMs) / dayMs;

async function filledStore(options = {}): Promise<AgedStore> {
  const store = await AgedStore.empty(options);
  await store.write([...oldTimesMs, startMs].flatMap(samplesAt));
  await store.flush();
  return store;
}

const countsOf = async (store: Pick<AgedStore['world'], 'storage' | 'clock'>): Promise<number[]> => {
  const keys = [...(await readAll(store)).keys()];
  return [0, 1, 2].map((series) => keys.filter((key) => key.startsWith(`${series} `)).length);
};
const storedCount = async (store: AgedStore): Promise<number> =>
  (await store.parts()).reduce((sum, { samplesCount }) => sum + samplesCount, 0);

test('the shortest entry hides at once, in parts and in the head, and all comes back after flushes, merges and a restart', async () => {
  const store = await filledStore();
  await store.write([...samplesAt(middleMs - 5 * dayMs), { series: 7, timestampMs: middleMs - dayMs, bits: 1n }]);
  const entries = [keep('0', 2), keep('0|2|7', middleDays)];
  await want(store, ...entries);
  assert.deepEqual(await countsOf(store.world), [1, 5, 2]);

  const session = store.world.storage.reader.openSession();
  const old = { selectors: [], startMs: 0, endMs: middleMs };
  assert.deepEqual(await store.run(session.labelValues('series', old, control)), ['1']);
  assert.deepEqual(await store.run(session.labelNames(old, control)), ['__name__', 'series']);
  assert.deepEqual((await store.run(session.series(old, control))).map(String), ['m1{series="1"}']);
  session.close();

  const { rejections, written } = await store.run(
    store.world.storage.ingester.write(body(samplesAt(middleMs - 3 * dayMs))),
  );
  assert.deepEqual(written, { samples: 1, histograms: 0, exemplars: 0 });
  assert.deepEqual(
    rejections.map(({ reason, samplesCount }) => [reason, samplesCount]),
    [['OUT_OF_BOUNDS_OLD', 2]],
  );
  assert.match(rejections[0]?.text ?? '', /series="0".*past the retention that the limits set/);

  await store.restart();
  assert.deepEqual(await countsOf(store.world), [1, 6, 2], 'before the node has read its document');
  await want(store, ...entries);
  await store.rest(23 * hourMs);
  await store.run(store.world.storage.compactor.compactNow());
  await store.run(store.world.storage.compactor.cleanDeleted());
  await want(store);
  assert.deepEqual(await countsOf(store.world), [5, 6, 5]);
});

test('after a day, parts that have expired as a whole are rewritten once, and the others not at all', async () => {
  const store = await filledStore({ limits: oneLane });
  await want(store, keep('0|2', middleDays));
  const [oldest, cut] = await store.partIds();
  await store.rest(25 * hourMs);
  const [rewritten, ...others] = await store.partIds();
  assert.notEqual(rewritten, oldest);
  assert.equal(others[0], cut);
  assert.equal(await storedCount(store), 10);

  await store.restart();
  await want(store, keep('0|2', middleDays));
  await store.write(samplesAt(store.world.clock.nowMs()));
  await store.rest(26 * hourMs);
  assert.deepEqual((await store.partIds()).slice(0, 2), [rewritten, cut]);
  await want(store);
  assert.deepEqual(await countsOf(store.world), [4, 5, 4], 'what is left on the disk is shown again');
});

test('rollups end at the horizon', async () => {
  const store = await AgedStore.empty({});
  const timesMs = Array.from({ length: 2 * 1440 }, (_, index) => middleMs - dayMs + index * minuteMs);
  await store.write([...timesMs, startMs].map((timestampMs) => ({ series: 0, timestampMs, bits: 1n })));
  await store.flush();
  const firstRolledUpMs = async (): Promise<number> => {
    const session = store.world.storage.reader.openSession();
    const [selection] = await store.run(session.select([{ matchers: [], startMs: 0, endMs: startMs }], control));
    const rollups = new Rollups();
    selection?.series[0]?.readRollups?.(rollups, 'sum');
    session.close();
    assert.ok(rollups.count > 0);
    return rollups.get(0, rollupAt.fromMs);
  };
  assert.ok((await firstRolledUpMs()) < middleMs - 20 * hourMs);
  await want(store, keep('0', middleDays));
  assert.ok((await firstRolledUpMs()) >= middleMs);
});

test('a clock that is a year ahead removes nothing', async () => {
  const store = await filledStore();
  await store.run(store.world.storage.close());
  store.world = await openWorld(store.world.disk, { clock: new SimClock(startMs + 365 * dayMs) });
  await want(store, keep('.*', 200));
  await store.rest(26 * hourMs);
  assert.deepEqual(await countsOf(store.world), [4, 4, 4]);
});

test('digests count hidden samples, and do not count removed ones, whether their parts are rewritten or not', async () => {
  const store = await filledStore(asMember);
  const set = (retention: SelectorRetention): Promise<void> =>
    store.run(store.world.storage.compactor.setHorizons(retention));
  const whole = await store.totals();
  await set(inForce('0|1', middleMs));
  assert.deepEqual(await store.totals(), whole);
  for (const removedBeforeMs of [middleMs, middleMs + windowMs, middleMs + 10 * dayMs, middleMs]) {
    await set(inForce('0|1', startMs, removedBeforeMs));
    const expected = await store.totalsOfSamples();
    assert.notDeepEqual(expected, whole);
    assert.deepEqual(await store.totals(), expected, 'without corrections');
    await store.rest();
    assert.deepEqual(await store.totals(), expected, 'with corrections');
  }
  assert.equal(await storedCount(store), 6);
});

test('a merge is not committed if its entry was taken back meanwhile', async () => {
  let onSeries: (() => void) | undefined;
  const isInterrupted = (): boolean => (onSeries?.(), false);
  const store = await filledStore({ ...asMember, isInterrupted });
  const { compactor } = store.world.storage;
  await store.run(compactor.setHorizons(inForce('0', middleMs, middleMs)));
  let wasMerging = false;
  onSeries = () => {
    onSeries = undefined;
    wasMerging = compactor.report().work?.kind === 'merge';
    void compactor.setHorizons(inForce('0', 0));
  };
  await store.run(compactor.compactNow());
  assert.ok(wasMerging);
  assert.deepEqual(await countsOf(store.world), [4, 4, 4]);
});

test('a piece has the hidden samples, and not the removed ones', async () => {
  const sender = await Member.start();
  const receiver = await Member.start();
  await sender.hold([-9, -5, 9].flatMap((days) => samplesAt(middleMs + days * dayMs)));
  await sender.run(sender.store.setHorizons(inForce('0|2', middleMs, middleMs - 7 * dayMs)));
  assert.deepEqual(await countsOf(sender), [1, 3, 1]);
  await receiver.take(await sender.make());
  assert.deepEqual(await countsOf(receiver), [2, 3, 2]);
});
