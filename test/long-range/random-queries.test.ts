// Random queries over the real storage give the same answer, however the engine cuts and reads their range. For a long run:
// `TIMBALA_TEST_QUERIES=20000 npm test -- test/long-range/random-queries.test.ts`; TIMBALA_TEST_SEED chooses other data and queries.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { dayMs, hasCode, hourMs, SeededRandom } from '../../src/base/index.ts';
import {
  type EngineOptions,
  type InstantQuery,
  LimitedQueryControl,
  PromqlEngine,
  type Queryable,
  type QueryResult,
  type RangeQuery,
} from '../../src/promql/index.ts';
import type { World } from '../crash/world.ts';
import { randomHistory } from './history.ts';
import { randomQuery } from './queries.ts';
import { SpreadStore } from './spread.ts';
import { fillStore, withView } from './store.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 500);
const firstSeed = Number(process.env['TIMBALA_TEST_SEED'] ?? 1);
const queriesPerStore = 2500;

interface Variant {
  readonly name: string;
  readonly options: EngineOptions;
  /** How much a value may differ from that of the reference: this share of its size, or of 1 if it is smaller. 0: no bit may differ. */
  readonly tolerance: number;
  /** Other nodes have most of the series. */
  readonly isSpread?: boolean;
}

/** Selects once, and reads every sample. */
const reference: EngineOptions = { stretchMs: Infinity, usesRollups: false };

const variants: readonly Variant[] = [
  { name: 'stretches of 7 hours', options: { ...reference, stretchMs: 7 * hourMs }, tolerance: 0 },
  { name: 'stretches of 8 days', options: { ...reference, stretchMs: 8 * dayMs }, tolerance: 0 },
  { name: 'rollups', options: { stretchMs: Infinity }, tolerance: 1e-12 },
  { name: 'rollups in stretches', options: { stretchMs: 3 * dayMs }, tolerance: 1e-12 },
  { name: 'rollups of other nodes', options: {}, tolerance: 1e-12, isSpread: true },
];

type WithView = (ask: (view: Queryable) => Promise<QueryResult>) => Promise<QueryResult>;

/** The result without its statistics, or that the query is wrong. Of several errors, stretches may find another one first. */
async function outcome(viewed: WithView, options: EngineOptions, query: InstantQuery | RangeQuery) {
  const engine = new PromqlEngine(options);
  const control = new LimitedQueryControl();
  try {
    const { value, warnings, infos } = await viewed((view) =>
      'timeMs' in query ? engine.instantQuery(query, view, control) : engine.rangeQuery(query, view, control),
    );
    return { value, warnings: warnings.toSorted(), infos: infos.toSorted() };
  } catch (error) {
    if (hasCode(error, 'PROMQL_EXECUTION')) return { isWrong: true };
    throw error;
  }
}

/** The first difference, with the way to it. Only values, counts and sums are compared with the tolerance. */
function difference(found: unknown, expected: unknown, tolerance: number, path = ''): string | undefined {
  if (isDeepStrictEqual(found, expected)) return undefined;
  // No answer shows whether a histogram follows a reset. That is known only if the histogram before it was read too.
  if (path.endsWith('.hint') && found !== 'gauge' && expected !== 'gauge') return undefined;
  if (typeof found === 'number' && typeof expected === 'number' && tolerance > 0 && !/Ms\b/.test(path)) {
    if (Number.isFinite(expected) && Math.abs(found - expected) <= tolerance * Math.max(1, Math.abs(expected)))
      return undefined;
  }
  if (typeof found !== 'object' || typeof expected !== 'object' || !found || !expected) {
    return `${path} is ${String(found)} instead of ${String(expected)}`;
  }
  const place = 'labels' in expected && !Array.isArray(expected.labels) ? `${path} ${String(expected.labels)}` : path;
  for (const key of new Set([...Object.keys(expected), ...Object.keys(found)])) {
    const [one, other] = [Reflect.get(found, key), Reflect.get(expected, key)];
    const inner = Object.is(one, other) ? undefined : difference(one, other, tolerance, `${place}.${key}`);
    if (inner) return inner;
  }
  return undefined;
}

async function assertAllPlacesAreUsed({ storage, clock }: World): Promise<void> {
  const session = storage.reader.openSession();
  const { parts } = (await clock.runUntil(session.extent())).catalog;
  session.close();
  assert.deepEqual(new Set(parts.map(({ level }) => level)), new Set([0, 1, 2, 3]));
  assert.ok(new Set(parts.map(({ startMs }) => startMs)).size < parts.length, 'some windows have a late part');
}

for (let asked = 0, seed = firstSeed; asked < queriesCount; asked += queriesPerStore, seed++) {
  const count = Math.min(queriesPerStore, queriesCount - asked);
  test(`${count} random queries have the same answer with ${variants.map(({ name }) => name).join(', ')} (seed ${seed})`, async (t) => {
    const random = new SeededRandom(seed);
    const { world, eventsMs } = await fillStore(random, randomHistory(random));
    await assertAllPlacesAreUsed(world);
    const spread = new SpreadStore(world);
    const rolledUp = new Set<number>();
    let answeredCount = 0;
    for (let i = 0; i < count; i++) {
      const query = randomQuery(random, eventsMs);
      const alone: WithView = async (ask) => {
        const result = await withView(world, ask);
        if (result.stats.samplesRolledUpCount > 0) rolledUp.add(i);
        return result;
      };
      const expected = await outcome(alone, reference, query);
      assert.ok(!rolledUp.has(i), 'the reference reads every sample');
      for (const { name, options, tolerance, isSpread } of variants) {
        const viewed: WithView = isSpread ? (ask) => spread.withView(ask) : alone;
        const found = difference(await outcome(viewed, options, query), expected, tolerance);
        assert.equal(found, undefined, `query ${i} with ${name}: ${JSON.stringify(query)}: ${found}`);
      }
      const { value } = expected;
      if (value?.kind === 'matrix' ? value.series.length > 0 : value?.kind === 'vector' && value.labels.length > 0)
        answeredCount++;
    }
    assert.ok(answeredCount > 0.7 * count, `only ${answeredCount} queries had a result`);
    assert.ok(rolledUp.size > 0.1 * count, `only ${rolledUp.size} queries used rollups`);
    t.diagnostic(`${answeredCount} queries had a result, and ${rolledUp.size} used rollups`);
    await world.clock.runUntil(world.storage.close());
  });
}

test('the comparison allows the last digits of values to differ, and nothing else', () => {
  const series = (timeMs: number, ...values: number[]) => ({
    timestampsMs: [timeMs],
    values: Float64Array.from(values),
  });
  const differs = (found: object, expected: object, tolerance: number): boolean =>
    difference(found, expected, tolerance) !== undefined;
  assert.ok(!differs(series(1e12, 0.1 + 0.2, NaN), series(1e12, 0.3, NaN), 1e-9));
  assert.ok(differs(series(1e12, 0.1 + 0.2), series(1e12, 0.3), 0));
  assert.ok(differs(series(1e12, -0), series(1e12, 0), 0));
  for (const other of [
    series(1e12 + 1, 1),
    series(1e12, 1.001),
    series(1e12, Infinity),
    series(1e12, 1, 1),
    series(1e12),
  ]) {
    assert.ok(differs(series(1e12, 1), other, 1e-9));
  }
});
