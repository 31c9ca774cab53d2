// Type, help and unit of metrics. The main thread answers /api/v1/metadata, except for restricted users: they get only the metadata of
// their own series, which a query worker must look up.
import { compareUtf8, Matcher, metricNameLabel, patternOf, type Tenants } from '../model/index.ts';
import type { HttpHandler } from '../ports/index.ts';
import type { MetadataPage } from '../storage/index.ts';
import { type AnswerChunks, type ApiCall, completeness, type QueryContext } from './call.ts';
import { successAnswer } from './errors.ts';
import { successJson } from './expressions.ts';
import { Parameters } from './parameters.ts';
import { tenantsOf } from './tenants.ts';

type Entry = MetadataPage['entries'][number];

const incompleteText =
  'METADATA_LIMIT: metrics may be missing, because only the most recently sent metadata is kept (65,536 entries, in 32 MiB)';

/** The types whose series have this suffix. The metadata of such a series is that of its family. */
const typesBySuffix: ReadonlyMap<string, readonly string[]> = new Map([
  ['total', ['counter']],
  ['bucket', ['histogram', 'gaugehistogram']],
  ['sum', ['histogram', 'gaugehistogram', 'summary']],
  ['count', ['histogram', 'gaugehistogram', 'summary']],
  ['gsum', ['gaugehistogram']],
  ['gcount', ['gaugehistogram']],
  ['info', ['info']],
]);

/** By the names of series: their own metadata, or else that of their family. */
export async function metadataOfNames({ view }: QueryContext, names: readonly string[]): Promise<Map<string, Entry>> {
  const familyOf = (name: string): { family: string; suffix: string } => {
    const at = name.lastIndexOf('_');
    return { family: name.slice(0, Math.max(at, 0)), suffix: name.slice(at + 1) };
  };
  const asked = names.flatMap((name) => [name, familyOf(name).family]).filter((name) => name !== '');
  const known = new Map((await view.metadataOf([...new Set(asked)])).map((entry) => [entry.metric, entry]));
  const found = new Map<string, Entry>();
  for (const name of names) {
    const { family, suffix } = familyOf(name);
    const ofFamily = family.endsWith(`_${suffix}`) ? undefined : known.get(family);
    const entry = known.get(name) ?? (typesBySuffix.get(suffix)?.includes(ofFamily?.type ?? '') ? ofFamily : undefined);
    if (entry) found.set(name, entry);
  }
  return found;
}

/** The number of metrics that the request wants. A metric has one entry, so `limit_per_metric` is only checked. */
function limitOf(parameters: Parameters): number {
  const limit = parameters.integer('limit', -1, 'limit must be a number');
  parameters.integer('limit_per_metric', -1, 'limit_per_metric must be a number');
  return limit < 0 ? Infinity : limit;
}

const dataOf = (entries: readonly Entry[]): object =>
  Object.fromEntries(entries.map(({ metric, type, unit, help }) => [metric, [{ type, unit, help }]]));

/** `read` returns the metadata of one metric, or of all. */
export function metadataHandler(
  read: (metric: string | undefined, tenants: Tenants) => Promise<MetadataPage>,
): HttpHandler {
  return async (request) => {
    const parameters = new Parameters(request.queryText);
    const limit = limitOf(parameters);
    const { entries, isIncomplete } = await read(parameters.get('metric') || undefined, tenantsOf(request));
    return successAnswer(dataOf(entries.slice(0, limit)), isIncomplete ? [incompleteText] : []);
  };
}

/** The same for the metrics of which the view has series. */
export async function answerMetadata(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const limit = limitOf(call.parameters);
  const metric = call.parameters.get('metric');
  const ofFamily = patternOf([metric, ...typesBySuffix.keys().map((suffix) => `${metric}_${suffix}`)]);
  const selectors = metric === '' ? [] : [[new Matcher(metricNameLabel, '=~', ofFamily)]];
  const request = { selectors, startMs: Number.MIN_SAFE_INTEGER, endMs: Number.MAX_SAFE_INTEGER };
  const names = await context.view.labelValues(metricNameLabel, request, call.control(undefined));
  const entries = [...new Set((await metadataOfNames(context, names)).values())]
    .filter((entry) => metric === '' || entry.metric === metric)
    .sort((a, b) => compareUtf8(a.metric, b.metric));
  const warnings = completeness(context, call);
  return successJson({ data: dataOf(entries.slice(0, limit)), ...(warnings.length > 0 && { warnings }) });
}
