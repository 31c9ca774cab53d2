// Random queries over histograms of all layouts and over floats beside them, with the series in shares that aggregate, against the same
// query over all series in one place. The answers must have the same annotations.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../src/base/index.ts';
import { fragmentIn, playedFragments, shareOf } from '../fixtures/promql/share.ts';
import { evaluateFragment, LimitedQueryControl, type Queryable } from '../../src/promql/index.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { endMs, loadHistograms, makeHistogramData, startMs } from '../differential/histogram-data.ts';
import { HistogramQueries } from '../differential/histogram-queries.ts';
import { difference, outcome, reference } from '../long-range/outcomes.ts';
import { testSeed as seed } from '../support/seeds.ts';
import { pick } from '../view/targets.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 1000);

function loaded(series: ReturnType<typeof makeHistogramData>): MemoryQueryable {
  const queryable = new MemoryQueryable();
  loadHistograms(queryable, series);
  return queryable;
}

function nextText(random: SeededRandom, queries: HistogramQueries): string {
  const operator = pick(random, ['sum', 'sum', 'sum', 'avg', 'avg', 'count', 'max', 'topk']);
  const grouping = pick(random, ['', '', 'by (instance)', 'by (__name__)']);
  const parameter = operator === 'topk' ? pick(random, ['0, ', '2, ']) : '';
  const aggregation = `${operator} ${grouping} (${parameter}${queries.ofDepth(random.below(2))})`;
  // The last of these reads the sum only for its annotations.
  const around = [
    '#',
    '#',
    'histogram_count(#)',
    'rate(#[10m:1m])',
    '# + 1 unless on () vector(1)',
    '(# + 1) and factor{instance=""}',
  ];
  return pick(random, around).replace('#', aggregation);
}

type Outcome = Awaited<ReturnType<typeof outcome>>;

/** For the series of a subquery over `topk`, which have no defined order. */
function inOrderOfLabels(answer: Outcome): object {
  if (answer.value?.kind !== 'vector') return answer;
  const { labels, values, histograms, ...vector } = answer.value;
  const series = labels.map((each, index) => ({ labels: each, value: values[index], histogram: histograms?.[index] }));
  series.sort((one, other) => String(one.labels).localeCompare(String(other.labels)));
  return { ...answer, value: { ...vector, series } };
}

test(`random aggregations of histograms answer as over all series (seed ${seed}, ${queriesCount} queries)`, async () => {
  const data = makeHistogramData(seed);
  const random = new SeededRandom(seed);
  const queries = new HistogramQueries(random);
  const all = loaded(data);
  const divisions = Array.from({ length: 6 }, () => [...Map.groupBy(data, () => random.below(3)).values()].map(loaded));
  let summedCount = 0;
  // The data of some seeds needs more queries for enough sums.
  const hasEnough = (): boolean => summedCount > queriesCount / 10;
  for (let i = 0; i < (hasEnough() ? 1 : 2) * queriesCount; i++) {
    const shares = pick(random, divisions);
    let hasSelected = false;
    let hasSums = false;
    const shared: Queryable = Object.assign(new MemoryQueryable(), {
      select: (requests, control) => {
        hasSelected = true;
        return all.select(requests, control);
      },
      fragments: playedFragments(async ({ encoded, reach }) => {
        const lastMs = reach.startMs + (reach.stepsCount - 1) * reach.stepMs;
        const range = {
          fromMs: reach.startMs - reach.beforeMs + pick(random, [0, 0, 0, 1]),
          toMs: lastMs + reach.afterMs,
        };
        const evaluate = (share: Queryable) =>
          evaluateFragment(encoded, range, shareOf(share, range), new LimitedQueryControl(), { stretchMs: 200_000 });
        const frames = (await Promise.all(shares.map(evaluate))).map(fragmentIn);
        hasSums ||= frames.some(([version]) => version === 2);
        return { ...range, frames };
      }),
    } satisfies Partial<Queryable>);
    const text = nextText(random, queries);
    const timeMs = startMs + random.below(endMs - startMs);
    const query =
      random.below(2) === 0 ? { text, timeMs } : { text, startMs: timeMs, endMs: timeMs + 600_000, stepMs: 60_000 };
    const comparable = (answer: Outcome) => (text.startsWith('rate(topk') ? inOrderOfLabels(answer) : answer);
    const expected = comparable(await outcome((ask) => ask(all), reference, query));
    const found = comparable(await outcome((ask) => ask(shared), reference, query));
    assert.equal(difference(found, expected, 1e-12), undefined, JSON.stringify(query));
    if (hasSums && !hasSelected) summedCount++;
  }
  assert.ok(hasEnough(), `only ${summedCount} queries did with sums of histograms`);
});
