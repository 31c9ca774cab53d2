// Reads the samples of a target by queries. All series of a large target are too many for one, so they are read some metrics at a time.
import { Labels, type Matcher, metricNameLabel, patternOf } from '../../model/index.ts';
import type { StoredPage } from '../../scrape/index.ts';
import {
  storedSamplesQuery,
  storedSelector,
  type TypedQuery,
  type TypedResult,
  unpackSamples,
} from '../query/typed-query.ts';

const seriesPerPage = 5000;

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
  fromMs: number,
  toMs: number,
): AsyncGenerator<StoredPage> {
  const read = (query: TypedQuery) => evaluate(query).then(pageOf);
  const counts = await read(
    storedSamplesQuery(labels.with(metricNameLabel, 'scrape_samples_post_metric_relabeling'), fromMs, toMs),
  );
  if ('error' in counts) return yield counts;
  const pagesCount = Math.ceil(counts.reduce((sum, { value }) => sum + value, 0) / seriesPerPage);
  if (!(pagesCount > 1)) return yield read(storedSamplesQuery(labels, fromMs, toMs));
  const metrics = await read({ text: storedSelector(labels), timeMs: toMs, metricsFromMs: fromMs });
  if ('error' in metrics) return yield metrics;
  const names = metrics.map((each) => each.labels.metricName);
  // Large metrics tend to have similar names, so neighbours go to different pages.
  for (const page of Map.groupBy(names, (_, index) => index % pagesCount).values())
    yield read(storedSamplesQuery(labels, fromMs, toMs, `__name__=~${JSON.stringify(patternOf(page))}`));
}
