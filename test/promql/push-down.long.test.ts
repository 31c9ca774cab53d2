// Aggregations that are evaluated by several nodes, each over the series it holds, and put together, against the same query
// over all series in one place: random queries, random shares, random stretches of time that are answered by fragments.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorMessage, SeededRandom, TimbalaError } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { fragmentIn, playedFragments, shareOf } from '../fixtures/promql/share.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import {
  evaluateFragment,
  type FragmentRequest,
  LimitedQueryControl,
  PromqlEngine,
  type Queryable,
  type QueryControl,
  type QueryResult,
  type QueryValue,
} from '../../src/promql/index.ts';
import { engineKernels } from '../../src/wasm/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';
import { type DataSeries, dataEndMs, dataStartMs, makeData } from '../differential/data.ts';
import { QueryGenerator } from '../differential/query-generator.ts';
import { testSeed as seed } from '../support/seeds.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 1500);
const engine = new PromqlEngine();
const kernels = engineKernels(loadTestModules());
/** Some of the ranges are longer, and are answered in several. */
const stretchMs = 1_000_000;
const inStretches = new PromqlEngine({ stretchMs: 400_000 });
const unlimited = (): QueryControl => new LimitedQueryControl({ samplesMax: Infinity, bytesMax: Infinity });

function loaded(series: Iterable<DataSeries>): MemoryQueryable {
  const queryable = new MemoryQueryable();
  for (const { labels, timestampsMs, valueHalves } of series) {
    const values = new Float64Array(valueHalves.buffer.slice(0) as ArrayBuffer);
    queryable.append(Labels.of(labels), Float64Array.from(timestampsMs), values);
  }
  return queryable;
}

/** All samples in one place, and again in shares that answer fragments over a range that `rangeOf` chooses. */
class SharedQueryable implements Queryable {
  readonly #all: MemoryQueryable;
  readonly #shares: readonly MemoryQueryable[];
  readonly #rangeOf: (request: FragmentRequest) => { fromMs: number; toMs: number };
  answeredCount = 0;
  hasSelected = false;

  constructor(
    all: MemoryQueryable,
    shares: readonly MemoryQueryable[],
    rangeOf: (request: FragmentRequest) => { fromMs: number; toMs: number },
  ) {
    this.#all = all;
    this.#shares = shares;
    this.#rangeOf = rangeOf;
  }

  select: Queryable['select'] = (requests, control) => {
    this.hasSelected = true;
    return this.#all.select(requests, control);
  };
  series: Queryable['series'] = (request, control) => this.#all.series(request, control);
  labelNames: Queryable['labelNames'] = (request, control) => this.#all.labelNames(request, control);
  labelValues: Queryable['labelValues'] = (name, request, control) => this.#all.labelValues(name, request, control);

  fragments = playedFragments(async (request) => {
    const range = this.#rangeOf(request);
    const evaluate = (share: Queryable): Promise<Uint8Array> =>
      evaluateFragment(request.encoded, range, shareOf(share, range), unlimited(), { stretchMs, kernels }).then(
        fragmentIn,
      );
    const frames = await Promise.all(this.#shares.map(evaluate));
    this.answeredCount++;
    return { ...range, frames };
  });
}

type Ask = (queryable: Queryable) => Promise<QueryResult>;

/** Everything of an answer but its statistics, or the error. */
async function outcome(ask: Ask, queryable: Queryable): Promise<string[]> {
  try {
    const { value, warnings, infos } = await ask(queryable);
    return [...shown(value), ...warnings.toSorted(), ...infos.toSorted()];
  } catch (error) {
    return [errorMessage(error)];
  }
}

function shown(value: QueryValue): string[] {
  switch (value.kind) {
    case 'matrix':
      return value.series.flatMap(({ labels, timestampsMs, values }) =>
        Array.from(values, (each, i) => `${labels} ${timestampsMs[i]} ${each}`),
      );
    case 'vector':
      return value.labels.map((labels, i) => `${labels} ${value.values[i]}`);
    default:
      return [String(value.value)];
  }
}

/** Compensated sums in another order may differ in their last digits; nothing else may. */
function isSame(found: string, expected: string): boolean {
  if (found === expected) return true;
  const foundAt = found.lastIndexOf(' ');
  const expectedAt = expected.lastIndexOf(' ');
  if (found.slice(0, foundAt) !== expected.slice(0, expectedAt)) return false;
  const a = Number(found.slice(foundAt));
  const b = Number(expected.slice(expectedAt));
  return Math.abs(a - b) <= 1e-12 * Math.abs(b);
}

const pick = <T>(random: SeededRandom, choices: readonly T[]): T => choices[random.below(choices.length)] as T;

/** Two of three are aggregations of something that may do without what it is near. */
function nextQuery(random: SeededRandom, generator: QueryGenerator): string {
  if (random.below(3) === 0) return generator.next(3);
  const operator = pick(random, ['sum', 'avg', 'min', 'max', 'count', 'group', 'topk', 'bottomk']);
  const grouping = pick(random, ['', 'by (instance)', 'without (instance)', 'by (job, code)']);
  const parameter = operator.endsWith('k') ? pick(random, ['0, ', '1, ', '3, ', '100, ']) : '';
  return `${operator} ${grouping} (${parameter}${generator.next(1 + random.below(2))})`;
}

function nextAsk(random: SeededRandom, text: string): Ask {
  const timeMs = dataStartMs + random.below(dataEndMs - dataStartMs + 600_000);
  if (random.below(2) === 0) return (queryable) => engine.instantQuery({ text, timeMs }, queryable, unlimited());
  const stepMs = pick(random, [15_000, 60_000, 47_001, 300_000]);
  const range = { text, startMs: timeMs, endMs: timeMs + stepMs * random.below(60), stepMs };
  const asking = pick(random, [engine, inStretches]);
  return (queryable) => asking.rangeQuery(range, queryable, unlimited());
}

/** The time that the steps from `first` to before `end` read. */
function rangeOfSteps({ startMs, stepMs, beforeMs, afterMs }: FragmentRequest['reach'], first: number, end: number) {
  return { fromMs: startMs + first * stepMs - beforeMs, toMs: startMs + (end - 1) * stepMs + afterMs };
}

/** All that is asked for, or a stretch of it. */
function nextRange(random: SeededRandom, { reach }: FragmentRequest): { fromMs: number; toMs: number } {
  const fromMs = reach.startMs - reach.beforeMs;
  const toMs = reach.startMs + (reach.stepsCount - 1) * reach.stepMs + reach.afterMs;
  if (random.below(2) === 0) return { fromMs, toMs };
  const a = fromMs + random.below(toMs - fromMs + 1);
  const b = fromMs + random.below(toMs - fromMs + 1);
  return { fromMs: random.below(2) === 0 ? fromMs : Math.min(a, b), toMs: Math.max(a, b) };
}

test(`random queries over shares of the series answer as over all of them (seed ${seed}, ${queriesCount} queries)`, async () => {
  const data = makeData(seed);
  const random = new SeededRandom(seed);
  const generator = new QueryGenerator(random);
  const all = loaded(data);
  let pushedCount = 0;
  for (let i = 0; i < queriesCount; i++) {
    const shares: DataSeries[][] = Array.from({ length: 1 + random.below(4) }, () => []);
    for (const series of data) pick(random, shares).push(series);
    const query = nextQuery(random, generator);
    const ask = nextAsk(random, query);
    const rangeOf = (request: FragmentRequest) => nextRange(random, request);
    const shared = new SharedQueryable(all, shares.map(loaded), rangeOf);
    const expected = await outcome(ask, all);
    const found = await outcome(ask, shared);
    const isEqual = found.length === expected.length && found.every((line, k) => isSame(line, expected[k] as string));
    if (!isEqual) assert.deepEqual(found, expected, query);
    if (shared.answeredCount > 0 && !shared.hasSelected) pushedCount++;
  }
  assert(pushedCount > queriesCount / 8, `only ${pushedCount} of ${queriesCount} queries did without samples`);
});

test('other nodes get one request for each stretch, and evaluate all its steps', async () => {
  const data = makeData(seed);
  const range = { startMs: dataStartMs, endMs: dataStartMs + 4_000_000, stepMs: 20_000 };
  for (const text of ['count({__name__=~".+"})', 'max_over_time(count({__name__=~".+"})[1m:7s])']) {
    const shared = new SharedQueryable(loaded(data), [loaded(data)], ({ reach }) => ({
      fromMs: reach.startMs - reach.beforeMs,
      toMs: reach.startMs + (reach.stepsCount - 1) * reach.stepMs + reach.afterMs,
    }));
    const query = { text, ...range, lookbackDeltaMs: 30_000 };
    const found = await outcome((asked) => inStretches.rangeQuery(query, asked, unlimited()), shared);
    assert.deepEqual(found, await outcome((asked) => engine.rangeQuery(query, asked, unlimited()), loaded(data)));
    assert.deepEqual([shared.answeredCount, shared.hasSelected], [10, false], text);
  }
});

test('an aggregation that other nodes refuse for two stretches in a row is not requested again', async () => {
  const all = loaded(makeData(seed));
  const query = {
    text: 'count({__name__=~".+"})',
    startMs: dataStartMs,
    endMs: dataStartMs + 4_000_000,
    stepMs: 20_000,
  };
  const ask: Ask = (asked) => inStretches.rangeQuery({ ...query, lookbackDeltaMs: 30_000 }, asked, unlimited());
  let requestsCount = 0;
  const shared = new SharedQueryable(all, [all], ({ reach }) => {
    if ([2, 4, 5].includes(++requestsCount)) throw new TimbalaError('QUERY_TIMEOUT', 'not now');
    return rangeOfSteps(reach, 0, reach.stepsCount);
  });
  assert.deepEqual(await outcome(ask, shared), await outcome(ask, all));
  assert.equal(requestsCount, 5);
});

test('the steps that an answer lacks are requested again, and read as samples only if they are refused', async () => {
  const all = loaded(makeData(seed));
  const stepMs = 60_000;
  const query = {
    text: 'count by (job) ({__name__=~".+"})',
    startMs: dataStartMs,
    endMs: dataStartMs + 29 * stepMs,
    stepMs,
  };
  const ask: Ask = (asked) => engine.rangeQuery(query, asked, unlimited());
  for (const refusesEnd of [false, true]) {
    const requested: string[] = [];
    const shared = new SharedQueryable(all, [all], ({ reach }) => {
      const first = (reach.startMs - dataStartMs) / stepMs;
      requested.push(`${first} to ${first + reach.stepsCount}`);
      if (refusesEnd && first === 20) throw new TimbalaError('QUERY_TIMEOUT', 'not now');
      return reach.stepsCount === 30 ? rangeOfSteps(reach, 10, 20) : rangeOfSteps(reach, 0, reach.stepsCount);
    });
    assert.deepEqual(await outcome(ask, shared), await outcome(ask, all));
    assert.deepEqual([requested, shared.hasSelected], [['0 to 30', '0 to 10', '20 to 30'], refusesEnd]);
  }
});

test('groups of topk come in the order of their first series, though it may not be among the best', async () => {
  const queryable = new MemoryQueryable();
  const load = (i: string, g: string, value: number): void =>
    queryable.append(Labels.of({ __name__: 'x', i, g }), Float64Array.of(0), Float64Array.of(value));
  for (const [i, g, value] of [
    ['1', 'a', 1],
    ['2', 'b', 5],
    ['3', 'a', 2],
    ['4', 'a', 3],
  ] as const) {
    load(i, g, value);
  }
  const whole = ({ reach }: FragmentRequest) => ({
    fromMs: reach.startMs - reach.beforeMs,
    toMs: reach.startMs + reach.afterMs,
  });
  const shared = new SharedQueryable(queryable, [queryable], whole);
  const ask: Ask = (asked) => engine.instantQuery({ text: 'topk by (g) (1, x)', timeMs: 0 }, asked, unlimited());
  assert.deepEqual(await outcome(ask, shared), ['x{g="a", i="4"} 3', 'x{g="b", i="2"} 5']);
  assert(!shared.hasSelected);
});

test('samples that other nodes have read do not count against the limit of the query', async () => {
  const data = makeData(seed);
  const shared = new SharedQueryable(loaded(data), [loaded(data)], ({ reach }) => ({
    fromMs: reach.startMs - reach.beforeMs,
    toMs: reach.startMs + (reach.stepsCount - 1) * reach.stepMs + reach.afterMs,
  }));
  const query = { text: 'count({__name__=~".+"})', startMs: dataStartMs, endMs: dataEndMs, stepMs: 60_000 };
  const stepsCount = Math.floor((dataEndMs - dataStartMs) / query.stepMs) + 1;
  const { stats } = await engine.rangeQuery(query, shared, new LimitedQueryControl({ samplesMax: stepsCount }));
  assert(!shared.hasSelected && stats.samplesLoadedCount > 10 * stepsCount);
});
