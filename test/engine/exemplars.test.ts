// Exemplars in the whole storage: those of a request are found again in memory, in the WAL, in parts and after a merge. Queries for samples
// never see them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, SeededRandom } from '../../src/base/index.ts';
import { Labels, Matcher } from '../../src/model/index.ts';
import { findExemplars, KindsQueryable, LimitedQueryControl } from '../../src/promql/index.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { labelsOf, deleteSeries, openWorld, startMs, type World } from '../crash/world.ts';

type Exemplar = NonNullable<SymbolizedSeries['exemplars']>[number];

const encode = (series: readonly SymbolizedSeries[]): Uint8Array => wrapSnappy(encodeSymbolizedRequest(series));
const write = (world: World, series: readonly SymbolizedSeries[]) =>
  world.clock.runUntil(world.storage.ingester.write(encode(series), 2));
/** As Prometheus sends it: in a series of its own. */
const exemplarOf = (series: number, exemplar: Partial<Exemplar> & { timestampMs: number }): SymbolizedSeries => ({
  labels: labelsOf(series).pairs,
  exemplars: [{ labels: ['trace_id', `t${exemplar.timestampMs % 1000}`], value: series, ...exemplar }],
});

const control = new LimitedQueryControl();
const everything = { selectors: [[new Matcher('series', '!=', '')]], startMs: 0, endMs: 4e12 };

/** All exemplars, as `series value labels timestamp`. */
async function found(world: World, asked = everything): Promise<string[]> {
  const { storage, clock } = world;
  if (storage.ingester.status().replaying) await clock.runUntil(storage.ingester.replayed);
  const session = storage.reader.openSession();
  const { series } = await clock.runUntil(findExemplars(session, asked, control));
  session.close();
  return series.flatMap(({ labels, exemplars }) =>
    exemplars.map(({ labels: own, value, timestampMs }) =>
      [labels.get('series'), value, own, timestampMs - startMs].join(' '),
    ),
  );
}

test('exemplars are read back from memory, the WAL, parts and a merge, each once', async () => {
  let world = await openWorld(new SimDisk());
  const { written, rejections } = await write(world, [
    { labels: labelsOf(1).pairs, timestampsMs: [startMs], values: Float64Array.of(7) },
    exemplarOf(1, { timestampMs: startMs }),
    exemplarOf(1, { timestampMs: startMs, value: 0.5, labels: [] }),
    exemplarOf(2, { timestampMs: startMs - 3 * hourMs }),
  ]);
  assert.deepEqual([written, rejections], [{ samples: 1, histograms: 0, exemplars: 3 }, []]);
  const expected = ['1 0.5 {} 0', '1 1 {trace_id="t0"} 0', `2 2 {trace_id="t0"} ${-3 * hourMs}`];
  assert.deepEqual(await found(world), expected);
  assert.deepEqual(await found(world, { ...everything, startMs: startMs - 1 }), expected.slice(0, 2));
  world = await openWorld(world.disk.afterCrash(new SeededRandom(1)), { seed: 2 });
  assert.deepEqual(await found(world), expected);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  assert.deepEqual(await found(world), expected);
  // One is sent again, and one is new.
  await write(world, [
    exemplarOf(2, { timestampMs: startMs - 3 * hourMs }),
    exemplarOf(2, { timestampMs: startMs + 5 }),
  ]);
  const all = [...expected, '2 2 {trace_id="t5"} 5'];
  assert.deepEqual(await found(world), all);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await world.clock.runUntil(world.storage.compactor.compactNow());
  world = await openWorld(world.disk.afterCrash(new SeededRandom(2)), { seed: 3 });
  assert.deepEqual(await found(world), all);
  assert.deepEqual(world.fatal, []);
});

test('queries for samples, series and labels do not see exemplars', async () => {
  const world = await openWorld(new SimDisk());
  await write(world, [
    { labels: labelsOf(1).pairs, timestampsMs: [startMs], values: Float64Array.of(7) },
    exemplarOf(1, { timestampMs: startMs }),
    exemplarOf(2, { timestampMs: startMs }),
  ]);
  for (let i = 0; i < 2; i++) {
    const session = world.storage.reader.openSession();
    const queryable = new KindsQueryable(session);
    const ask = async <Answer>(answer: Promise<Answer>): Promise<Answer> => world.clock.runUntil(answer);
    const shown = [labelsOf(1).toString()];
    for (const withStarts of [false, true]) {
      const request = { matchers: everything.selectors[0] ?? [], startMs: 0, endMs: 4e12, withStarts };
      const [selection] = await ask(queryable.select([request], control));
      assert.deepEqual(
        selection?.series.map(({ labels }) => labels.toString()),
        shown,
      );
    }
    assert.deepEqual((await ask(queryable.series(everything, control))).map(String), shown);
    assert.deepEqual(await ask(queryable.labelValues('series', everything, control)), ['1']);
    session.close();
    await world.clock.runUntil(world.storage.ingester.flushNow());
  }
});

test('invalid exemplars are counted by reason, and everything else is stored', async () => {
  const world = await openWorld(new SimDisk());
  const at = { timestampMs: startMs };
  const { written, rejections } = await write(world, [
    exemplarOf(1, { ...at, labels: ['trace_id', 'x'.repeat(120)] }),
    exemplarOf(1, { ...at, labels: ['trace_id', '\u{1f600}'.repeat(121)] }),
    exemplarOf(1, { ...at, labels: ['a', '1', 'a', '2'] }),
    exemplarOf(1, { ...at, labels: ['', '1'] }),
    exemplarOf(1, { timestampMs: startMs + 48 * hourMs }),
    { labels: ['no', 'name'], exemplars: [{ ...at, labels: [], value: 1 }] },
    { labels: labelsOf(1).pairs, timestampsMs: [startMs], values: Float64Array.of(7) },
  ]);
  assert.deepEqual(written, { samples: 1, histograms: 0, exemplars: 1 });
  assert.deepEqual(
    rejections.map(({ reason, samplesCount }) => [reason, samplesCount]),
    [
      ['EXEMPLAR_INVALID', 4],
      ['EXEMPLAR_OUT_OF_BOUNDS', 1],
    ],
  );
  assert.match(
    rejections[0]?.text ?? '',
    /^exemplar of series .*series="1".*: its labels have 129 characters, at most 128/,
  );
  assert.equal((await found(world)).length, 1);
});

test('of two sets at one timestamp, every node keeps the larger one, whichever came first', async () => {
  const at = { timestampMs: startMs };
  const one = [exemplarOf(1, at)];
  const two = [exemplarOf(1, { ...at, value: 5 }), exemplarOf(1, { ...at, value: 6 })];
  const answers = [];
  for (const requests of [
    [one, two],
    [two, one],
  ]) {
    const world = await openWorld(new SimDisk());
    for (const request of requests) await write(world, request);
    answers.push(await found(world));
    await world.clock.runUntil(world.storage.ingester.flushNow());
    answers.push(await found(world));
  }
  for (const answer of answers) assert.deepEqual(answer, ['1 5 {trace_id="t0"} 0', '1 6 {trace_id="t0"} 0']);
});

test('a delete hides exemplars with their samples, and they can be written again', async () => {
  const world = await openWorld(new SimDisk());
  const exemplars = [exemplarOf(1, { timestampMs: startMs }), exemplarOf(1, { timestampMs: startMs + 9 })];
  await write(world, exemplars);
  const all = await found(world);
  await world.clock.runUntil(deleteSeries(world, 1, startMs, startMs));
  assert.deepEqual(await found(world), ['1 1 {trace_id="t9"} 9']);
  assert.deepEqual((await write(world, exemplars)).rejections, []);
  assert.deepEqual([all.length, await found(world)], [2, all]);
});

test('several servers that scrape one target produce a single set of exemplars', async () => {
  const world = await openWorld(new SimDisk());
  const ofServer = (replica: string, exemplars: readonly Exemplar[]): SymbolizedSeries => ({
    labels: Labels.of([...labelsOf(1).entries(), ['__replica__', replica]]).pairs,
    exemplars,
  });
  const observation = (name: string, offsetMs: number): Exemplar => ({
    labels: ['trace_id', name],
    value: 1,
    timestampMs: startMs + offsetMs,
  });
  await write(world, [
    ofServer('a', [observation('both', 1), observation('without-time', 5), observation('a', 6)]),
    ofServer('b', [observation('both', 1), observation('without-time', 4), observation('b', 7)]),
  ]);
  assert.deepEqual(await found(world), [
    '1 1 {trace_id="both"} 1',
    '1 1 {trace_id="without-time"} 5',
    '1 1 {trace_id="a"} 6',
    '1 1 {trace_id="b"} 7',
  ]);
  const ofB = { ...everything, selectors: [[new Matcher('__replica__', '=', 'b')]] };
  assert.equal((await found(world, ofB)).length, 3);
});
