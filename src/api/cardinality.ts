// /api/v1/cardinality: counts series by metric and label over any range, beside the counts of the day before. Each
// series counts once. If there are many, the same sample of them is counted on both days.
import { dayMs, hasWords, hourMs, wordsOf } from '../base/index.ts';
import { Matcher, metricNameLabel, SelectorBudget } from '../model/index.ts';
import { type AnswerChunks, type ApiCall, completeness, optionalTimeParameter, type QueryContext } from './call.ts';
import { anySelectorsParameter } from './discovery.ts';
import { invalidParameter } from './errors.ts';
import { successJson } from './expressions.ts';
import { chooseShare, sampleSeries, type SeriesRequest } from './series-sample.ts';
import { SeriesTally } from './series-tally.ts';

const rowsDefault = 10;
const rowsMax = 1_000;
const wordsMax = 8;
const comparedMs = dayMs;

export async function answerCardinality(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const { parameters, nowMs } = call;
  const endMs = optionalTimeParameter(context, call, 'end', nowMs);
  const startMs = optionalTimeParameter(context, call, 'start', endMs - hourMs);
  if (endMs < startMs) throw invalidParameter('end', 'end timestamp must not be before start time');
  const order = oneOf(parameters.get('sort'), 'sort', ['series', 'growth']);
  const label = parameters.get('label');
  const rowsCount = parameters.limit() ?? rowsDefault;
  if (rowsCount > rowsMax) throw invalidParameter('limit', `limit must not exceed ${rowsMax}`);
  const asked = { selectors: anySelectorsParameter(context.parse, call.parameters), startMs, endMs };
  const words = wordsOf(parameters.search());
  if (words.length > wordsMax) throw invalidParameter('search', `it has more than ${wordsMax} words`);
  const control = call.control(undefined);
  const count = async (now: SeriesRequest): Promise<Tallies> => {
    const before = { ...now, startMs: startMs - comparedMs, endMs: endMs - comparedMs };
    // The day before may have more series.
    const share = Math.min(await chooseShare(context, now, control), await chooseShare(context, before, control));
    return {
      now: new SeriesTally(await sampleSeries(context, now, share, control)),
      before: new SeriesTally(await sampleSeries(context, before, share, control)),
    };
  };
  const tallies = await count(asked);
  // A sample of all series lacks most small metrics, so those that are searched for are counted by themselves.
  const ofMetrics = words.length > 0 && tallies.now.share < 1 ? await count(withNames(asked, words)) : tallies;
  const shown = { order, label, words, rowsCount };
  const warnings = completeness(context, call);
  return successJson({
    data: {
      startMs,
      endMs,
      comparedStartMs: startMs - comparedMs,
      ...summary(tallies, shown),
      metrics: metricRows(ofMetrics, shown),
    },
    ...(warnings.length > 0 && { warnings }),
  });
}

/** Narrows the request down to the metrics whose names have all words. */
function withNames(request: SeriesRequest, words: readonly string[]): SeriesRequest {
  const budget = new SelectorBudget('query');
  const matchers = words.map(
    (word) => new Matcher(metricNameLabel, '=~', `(?i).*${word.replace(/[$(-+.?[-^|]/g, String.raw`\$&`)}.*`, budget),
  );
  const selectors = request.selectors.length > 0 ? request.selectors : [[]];
  return { ...request, selectors: selectors.map((selector) => [...selector, ...matchers]) };
}

function oneOf<Word extends string>(text: string, name: string, words: readonly [Word, ...Word[]]): Word {
  const word = text === '' ? words[0] : words.find((each) => each === text);
  if (word === undefined) {
    throw invalidParameter(name, `cannot parse ${JSON.stringify(text)}: ${words.join(' or ')} is expected`);
  }
  return word;
}

interface Tallies {
  readonly now: SeriesTally;
  readonly before: SeriesTally;
}

interface Shown {
  readonly order: 'series' | 'growth';
  /** Lists only pairs of this label. Empty: pairs of all labels. */
  readonly label: string;
  /** Lists only rows that have all of them. */
  readonly words: readonly string[];
  readonly rowsCount: number;
}

/** Of equal ranks, the earlier row comes first. It holds few rows at a time, because there may be ten pairs for each series. */
function highest<Row>(rows: Iterable<Row>, count: number, rankOf: (row: Row) => number): Row[] {
  let ranked: { readonly row: Row; readonly rank: number }[] = [];
  const first = (): typeof ranked => ranked.sort((a, b) => b.rank - a.rank).slice(0, count);
  for (const row of rows) if (ranked.push({ row, rank: rankOf(row) }) >= 2 * rowsMax) ranked = first();
  return first().map(({ row }) => row);
}

function largest<Row>(
  { now, before }: Tallies,
  { order, words, rowsCount }: Shown,
  rows: Iterable<Row>,
  textOf: (row: Row) => string,
  countOf: (row: Row, of: SeriesTally) => number,
): Row[] {
  const found = Iterator.from(rows).filter((row) => words.length === 0 || hasWords([textOf(row)], words));
  return highest(found, rowsCount, (row) => countOf(row, now) - (order === 'growth' ? countOf(row, before) : 0));
}

function metricRows(tallies: Tallies, shown: Shown): object[] {
  const countOf = (metric: string, of: SeriesTally): number => of.seriesWithValue(metricNameLabel, metric);
  return largest(tallies, shown, tallies.now.valuesOf(metricNameLabel), String, countOf).map((metric) => ({
    metric,
    seriesCount: countOf(metric, tallies.now),
    seriesCountBefore: countOf(metric, tallies.before),
  }));
}

function summary(tallies: Tallies, shown: Shown): object {
  const { now, before } = tallies;
  const { label } = shown;
  const labelNames = [...now.labelNames].filter((name) => name !== metricNameLabel);
  const pairs = Iterator.from(label === '' ? labelNames : [label]).flatMap((name) =>
    Iterator.from(now.valuesOf(name)).map((value) => ({ name, value })),
  );
  const ofLabel = (name: string): object => ({
    label: name,
    seriesCount: now.seriesWith(name),
    seriesCountBefore: before.seriesWith(name),
    valuesCount: now.valuesCount(name),
    valuesCountBefore: before.valuesCount(name),
  });
  return {
    sampledShare: now.share,
    seriesCount: now.seriesCount,
    seriesCountBefore: before.seriesCount,
    metricsCount: now.metricsCount,
    metricsCountBefore: before.metricsCount,
    labelsBySeries: largest(tallies, shown, labelNames, String, (name, of) => of.seriesWith(name)).map(ofLabel),
    labelsByValues: largest(tallies, shown, labelNames, String, (name, of) => of.valuesCount(name)).map(ofLabel),
    pairs: largest(
      tallies,
      shown,
      pairs,
      ({ name, value }) => `${name}=${value}`,
      ({ name, value }, of) => of.seriesWithValue(name, value),
    ).map(({ name, value }) => ({
      label: name,
      value,
      seriesCount: now.seriesWithValue(name, value),
      seriesCountBefore: before.seriesWithValue(name, value),
    })),
  };
}
