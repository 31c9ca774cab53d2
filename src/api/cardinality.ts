// /api/v1/cardinality: counts series by metric and label over any range, beside the counts of the day before. Each
// series counts once. If there are many, the same sample of them is counted on both days.
import { dayMs, hourMs } from '../base/index.ts';
import { metricNameLabel } from '../model/index.ts';
import { type AnswerChunks, type ApiCall, completeness, optionalTimeParameter, type QueryContext } from './call.ts';
import { anySelectorsParameter } from './discovery.ts';
import { invalidParameter } from './errors.ts';
import { successJson } from './expressions.ts';
import { chooseShare, sampleSeries } from './series-sample.ts';
import { SeriesTally } from './series-tally.ts';

const rowsDefault = 10;
const rowsMax = 1_000;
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
  const before = { ...asked, startMs: startMs - comparedMs, endMs: endMs - comparedMs };
  const control = call.control(undefined);
  // The day before may have more series.
  const shares = [await chooseShare(context, asked, control), await chooseShare(context, before, control)];
  const share = Math.min(...shares);
  const tallies = {
    now: new SeriesTally(await sampleSeries(context, asked, share, control)),
    before: new SeriesTally(await sampleSeries(context, before, share, control)),
  };
  const warnings = completeness(context, call);
  return successJson({
    data: { startMs, endMs, comparedStartMs: before.startMs, ...summary(tallies, { order, label, rowsCount }) },
    ...(warnings.length > 0 && { warnings }),
  });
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
  readonly rowsCount: number;
}

/** Of equal ranks, the earlier row comes first. It holds few rows at a time, because there may be ten pairs for each series. */
function highest<Row>(rows: Iterable<Row>, count: number, rankOf: (row: Row) => number): Row[] {
  let ranked: { readonly row: Row; readonly rank: number }[] = [];
  const first = (): typeof ranked => ranked.sort((a, b) => b.rank - a.rank).slice(0, count);
  for (const row of rows) if (ranked.push({ row, rank: rankOf(row) }) >= 2 * rowsMax) ranked = first();
  return first().map(({ row }) => row);
}

function summary({ now, before }: Tallies, { order, label, rowsCount }: Shown): object {
  const largest = <Row>(rows: Iterable<Row>, countOf: (row: Row, of: SeriesTally) => number): Row[] =>
    highest(rows, rowsCount, (row) => countOf(row, now) - (order === 'growth' ? countOf(row, before) : 0));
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
    metrics: largest(now.valuesOf(metricNameLabel), (metric, of) => of.seriesWithValue(metricNameLabel, metric)).map(
      (metric) => ({
        metric,
        seriesCount: now.seriesWithValue(metricNameLabel, metric),
        seriesCountBefore: before.seriesWithValue(metricNameLabel, metric),
      }),
    ),
    labelsBySeries: largest(labelNames, (name, of) => of.seriesWith(name)).map(ofLabel),
    labelsByValues: largest(labelNames, (name, of) => of.valuesCount(name)).map(ofLabel),
    pairs: largest(pairs, ({ name, value }, of) => of.seriesWithValue(name, value)).map(({ name, value }) => ({
      label: name,
      value,
      seriesCount: now.seriesWithValue(name, value),
      seriesCountBefore: before.seriesWithValue(name, value),
    })),
  };
}
