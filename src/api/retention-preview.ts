// /api/v1/admin/retention/preview: the series whose samples an entry of retention would hide, and from when they are. It changes nothing.
// Its view has the series of all tenants.
import { dayMs, yearMs } from '../base/index.ts';
import {
  isTenantName,
  type Matcher,
  metricNameLabel,
  SelectorBudget,
  tenantMatcher,
  tenantNameExpected,
} from '../model/index.ts';
import type { QueryControl } from '../promql/index.ts';
import { type AnswerChunks, type ApiCall, completeness, type QueryContext, timeParameter } from './call.ts';
import { invalidParameter } from './errors.ts';
import { successJson } from './expressions.ts';
import { chooseShare, sampleSeries, type SeriesRequest } from './series-sample.ts';
import { SeriesTally } from './series-tally.ts';
import type { RetentionPreview } from './status-pages.ts';

const metricsShown = 5;
/** No retention is longer. */
const oldestMs = 1_000 * yearMs;

export async function answerRetentionPreview(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const endMs = timeParameter(context, call, 'before') - 1;
  const asked = { selectors: [matchersOf(context, call)], startMs: endMs - oldestMs, endMs };
  const control = call.control(undefined);
  const sample = await sampleSeries(context, asked, await chooseShare(context, asked, control), control);
  const tally = new SeriesTally(sample);
  const metrics = Array.from(tally.valuesOf(metricNameLabel), (metric) => ({
    metric,
    seriesCount: tally.seriesWithValue(metricNameLabel, metric),
  }));
  const data: RetentionPreview = {
    sampledShare: sample.share,
    seriesCount: tally.seriesCount,
    metricsCount: tally.metricsCount,
    metrics: metrics.sort((a, b) => b.seriesCount - a.seriesCount).slice(0, metricsShown),
    firstDayMs: sample.series.length === 0 ? null : await firstDayMs(context, asked, control),
  };
  const warnings = completeness(context, call);
  return successJson({ data, ...(warnings.length > 0 && { warnings }) });
}

function matchersOf({ parse }: QueryContext, { parameters }: ApiCall): Matcher[] {
  const match = parameters.get('match');
  const tenant = parameters.get('tenant');
  if (tenant !== '' && !isTenantName(tenant)) throw invalidParameter('tenant', tenantNameExpected);
  try {
    return [
      ...(match === '' ? [] : parse.parseSelector(match, new SelectorBudget('kept'))),
      ...(tenant === '' ? [] : [tenantMatcher([tenant])]),
    ];
  } catch (error) {
    throw invalidParameter('match', error);
  }
}

/** The start of the first day (UTC) that has a sample. It halves the range, and asks only for one series each time. */
async function firstDayMs({ view }: QueryContext, asked: SeriesRequest, control: QueryControl): Promise<number> {
  let first = Math.floor(asked.startMs / dayMs);
  let last = Math.floor(asked.endMs / dayMs);
  while (first < last) {
    const middle = Math.floor((first + last) / 2);
    const request = { ...asked, startMs: first * dayMs, endMs: (middle + 1) * dayMs - 1, limit: 1 };
    if ((await view.series(request, control)).length > 0) last = middle;
    else first = middle + 1;
  }
  return first * dayMs;
}
