// Reads the samples of a target by queries. All series of a large target are too many for one, so they are read some metrics at a time.
import { Labels, type Matcher, patternOf } from '../../model/index.ts';
import { seriesPerPage, type StoredPage } from '../../scrape/index.ts';
import {
  storedSamplesQuery,
  storedSelector,
  type TypedQuery,
  type TypedResult,
  unpackSamples,
} from '../query/typed-query.ts';

type Evaluate = (query: TypedQuery) => Promise<TypedResult>;

const pageOf = (result: TypedResult) => ('error' in result ? { error: result.error } : unpackSamples(result));

export async function readPage(
  evaluate: Evaluate,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): Promise<StoredPage> {
  return pageOf(await evaluate(storedSamplesQuery(Labels.empty, fromMs, toMs, ...matchers.map(String))));
}

export async function* readInPages(
  evaluate: Evaluate,
  labels: Labels,
  timeMs: number,
  seriesCount: number,
): AsyncGenerator<StoredPage> {
  const read = (query: TypedQuery) => evaluate(query).then(pageOf);
  const pagesCount = Math.ceil(seriesCount / seriesPerPage);
  if (pagesCount <= 1) return yield read(storedSamplesQuery(labels, timeMs, timeMs));
  const metrics = await read({ text: storedSelector(labels), timeMs, metricsFromMs: timeMs });
  if ('error' in metrics) return yield metrics;
  const names = metrics.map((each) => each.labels.metricName);
  // Large metrics tend to have similar names, so neighbours go to different pages.
  for (const page of Map.groupBy(names, (_, index) => index % pagesCount).values())
    yield read(storedSamplesQuery(labels, timeMs, timeMs, `__name__=~${JSON.stringify(patternOf(page))}`));
}
