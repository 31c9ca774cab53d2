// Random queries against themselves: an instant query must answer what a range query answers at that step, and whatever is refused
// must be refused with a code. No outside program is needed for this; test/differential/ compares with Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, SeededRandom } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { histogramLabel } from '../../src/promql/histograms/index.ts';
import {
  type FloatHistogram,
  LimitedQueryControl,
  type Others,
  PromqlEngine,
  type QueryResult,
  type RangeQuery,
} from '../../src/promql/index.ts';
import type { EngineOptions } from '../../src/promql/engine.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { packSteps, unpackSteps } from '../../src/server/query/steps-message.ts';
import { dataEndMs, dataStartMs, makeData } from '../differential/data.ts';
import { loadHistograms, makeHistogramData } from '../differential/histogram-data.ts';
import { HistogramQueries } from '../differential/histogram-queries.ts';
import { QueryGenerator } from '../differential/query-generator.ts';

const queriesCount = 400;
const seed = 20_261_124;

/**
 * Depend on the query's own times, or (`@` around a changing parameter) on its first step; or order the series of an instant query
 * alone, which shows in ties and in the last place of sums around them.
 */
const dependsOnQuery = /@|\b(?:start|end|step|range)\(\)|\b(?:topk|bottomk|limitk|sort\w*)\b/;

/** What random queries are asked over, and what makes them. */
interface Subject {
  readonly of: string;
  readonly load: () => MemoryQueryable;
  readonly generatorFor: (random: SeededRandom) => { next(): string };
}

function loadData(): MemoryQueryable {
  const queryable = new MemoryQueryable();
  for (const { labels, timestampsMs, valueHalves } of makeData(1)) {
    const values = new Float64Array(Uint32Array.from(valueHalves).buffer);
    queryable.append(Labels.of(labels), Float64Array.from(timestampsMs), values);
  }
  return queryable;
}

const subjects: readonly Subject[] = [
  { of: 'floats', load: loadData, generatorFor: (random) => new QueryGenerator(random) },
  {
    of: 'histograms',
    load: () => {
      const queryable = new MemoryQueryable();
      loadHistograms(queryable, makeHistogramData(1));
      return queryable;
    },
    generatorFor: (random) => new HistogramQueries(random),
  },
];

/** Undefined where the query is refused. */
async function answer(run: () => Promise<QueryResult>, text: string): Promise<QueryResult | undefined> {
  try {
    return await run();
  } catch (error) {
    assert.ok(error instanceof Error && 'code' in error, `${text}: ${String(error)}`);
    assert.match(String(error.code), /^(?:PROMQL|QUERY)_/, `${text}: ${error.stack}`);
    return undefined;
  }
}

/** `labels value` lines, sorted; values by their text, so that NaN equals NaN and −0 does not equal 0. */
function lines({ value }: QueryResult, timeMs: number): string[] | undefined {
  const shown = (number: number): string => (Object.is(number, -0) ? '-0' : String(number));
  if (value.kind === 'scalar') return [`{} ${shown(value.value)}`];
  if (value.kind === 'vector') {
    const { labels, values, histograms } = value;
    return labels.map((each, i) => `${each} ${histogramText(histograms?.[i]) ?? shown(values[i] as number)}`).sort();
  }
  if (value.kind === 'string') return undefined;
  const found = value.series.flatMap(({ labels, timestampsMs, values, histograms }) => {
    const at = timestampsMs.indexOf(timeMs);
    const histogram = histogramText(histograms?.find((point) => point.timeMs === timeMs)?.histogram);
    return at < 0 && !histogram ? [] : [`${labels} ${histogram ?? shown(values[at] as number)}`];
  });
  return found.sort();
}

const histogramText = (histogram: FloatHistogram | undefined): string | undefined =>
  histogram && histogramLabel(histogram);

for (const { of, load, generatorFor } of subjects) {
  test(`an instant query answers like a step of a range query (${queriesCount} random queries over ${of})`, async () => {
    const queryable = load();
    const engine = new PromqlEngine();
    const random = new SeededRandom(seed);
    const generator = generatorFor(random);
    let comparedCount = 0;
    for (let i = 0; i < queriesCount; i++) {
      const text = generator.next();
      const timeMs = dataStartMs + random.below(dataEndMs - dataStartMs);
      const stepMs = [1000, 15_000, 300_000][random.below(3)] ?? 1000;
      const instant = await answer(
        () => engine.instantQuery({ text, timeMs }, queryable, new LimitedQueryControl()),
        text,
      );
      const range = { text, startMs: timeMs - 3 * stepMs, endMs: timeMs + 2 * stepMs, stepMs };
      const stepped = await answer(() => engine.rangeQuery(range, queryable, new LimitedQueryControl()), text);
      if (!instant || !stepped || dependsOnQuery.test(text)) continue;
      comparedCount++;
      assert.deepEqual(lines(instant, timeMs), lines(stepped, timeMs), `${text} at ${timeMs} by ${stepMs}`);
    }
    assert.ok(comparedCount > queriesCount / 3, `only ${comparedCount} queries were compared`);
  });
}

/** Other threads, as far as data goes. Some are idle, and some of what they are asked for does not come. */
function othersOf(range: RangeQuery, queryable: MemoryQueryable, random: SeededRandom): Others {
  const engine = new PromqlEngine({ stretchMs: 10 * minuteMs });
  return {
    countIdle: async () => random.below(4),
    async evaluateSteps(steps) {
      if (random.below(5) === 0) return undefined;
      try {
        const evaluated = await engine.evaluateSteps(range, steps, queryable, new LimitedQueryControl());
        return unpackSteps(structuredClone(packSteps(evaluated)));
      } catch {
        return undefined;
      }
    },
  };
}

for (const { of, load, generatorFor } of subjects) {
  test(`a range in stretches, or shared by threads, has the answer of one piece (${queriesCount} random queries over ${of})`, async () => {
    const queryable = load();
    const whole = new PromqlEngine();
    const inStretches = new PromqlEngine({ stretchMs: 10 * minuteMs });
    const sharing = new PromqlEngine({ sharedFromMs: 0, stretchMs: 15 * minuteMs });
    const random = new SeededRandom(seed + 1);
    const generator = generatorFor(random);
    let comparedCount = 0;
    for (let i = 0; i < queriesCount; i++) {
      const text = generator.next();
      const stepMs = [15_000, 47_001, minuteMs][random.below(3)] ?? minuteMs;
      const startMs = dataStartMs + random.below(dataEndMs - dataStartMs);
      const range = { text, startMs, endMs: startMs + 10 * minuteMs * random.below(8), stepMs };
      const ask = (engine: PromqlEngine, others?: Others): Promise<QueryResult | undefined> =>
        answer(() => engine.rangeQuery(range, queryable, new LimitedQueryControl(), others), text);
      // Warnings come in the order in which they arise, and that differs between the ways.
      const told = (result: QueryResult | undefined) =>
        result && { ...result, stats: undefined, warnings: result.warnings.toSorted(), infos: result.infos.toSorted() };
      const expected = await ask(whole);
      const found = [await ask(inStretches), await ask(sharing, othersOf(range, queryable, random))];
      for (const each of found) assert.deepEqual(told(each), told(expected), `${text} from ${startMs} by ${stepMs}`);
      if (expected?.value.kind === 'matrix' && expected.value.series.length > 0) comparedCount++;
    }
    assert.ok(comparedCount > queriesCount / 3, `only ${comparedCount} queries were compared`);
  });
}

test('other threads help with a range of many stretches, and with fewer series of histograms than of floats', async () => {
  const helps = async (options: EngineOptions, queryable: MemoryQueryable): Promise<boolean> => {
    const range = { text: 'count({__name__=~".+"})', startMs: dataStartMs, endMs: dataEndMs, stepMs: minuteMs };
    let isAsked = false;
    const evaluateSteps = async (): Promise<undefined> => void (isAsked = true);
    const others = { countIdle: async () => 1, evaluateSteps };
    await new PromqlEngine(options).rangeQuery(range, queryable, new LimitedQueryControl(), others);
    return isAsked;
  };
  const [floats, histograms] = subjects.map(({ load }) => load()) as [MemoryQueryable, MemoryQueryable];
  assert.equal(await helps({ sharedFromMs: 0, stretchMs: 10 * minuteMs }, floats), true);
  // So short a range needs twenty times this work.
  const sharedFromMs = 25 * (dataEndMs - dataStartMs);
  assert.equal(await helps({ sharedFromMs }, floats), false);
  assert.equal(await helps({ sharedFromMs }, histograms), true);
});
