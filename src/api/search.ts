// /api/v1/search/metric_names, label_names and label_values: names and values that match a typed text, for editors with
// completion. The answer consists of lines of JSON: batches of results, then whether there are more.
import { errorMessage, hourMs } from '../base/index.ts';
import type { LabelRequest, QueryControl } from '../promql/index.ts';
import { inputTooLarge, metricNameLabel } from '../model/index.ts';
import { type AnswerChunks, type ApiCall, completeness, type QueryContext } from './call.ts';
import { selectorsParameter, withoutParameterName } from './discovery.ts';
import { ApiError } from './errors.ts';
import { ChunkWriter } from './chunk-writer.ts';
import { metadataOfNames } from './metadata.ts';
import type { Parameters } from './parameters.ts';
import { type SearchTerms, textMatch } from './search-match.ts';

export type SearchEndpoint = 'search_metric_names' | 'search_label_names' | 'search_label_values';

const termsMax = 32;
/** The similarity of a term and a value takes the product of their lengths. */
const termLengthMax = 1024;
const limitDefault = 100;
/** Prometheus's default of --web.search.max-limit. */
const limitMax = 10_000;
const batchSizeDefault = 100;
const batchSizeMax = 1000;

interface Found {
  readonly text: string;
  readonly score: number;
}

interface SearchAnswer {
  readonly chunks: AnswerChunks;
  readonly headers: Readonly<Record<string, string>>;
}

export async function answerSearch(context: QueryContext, call: ApiCall): Promise<SearchAnswer> {
  const { parameters } = call;
  const endpoint = call.endpoint as SearchEndpoint;
  parameters.checkForm();
  const request = searchedRange(context, call);
  const terms = readTerms(parameters);
  const includesScore = flag(parameters, 'include_score', false);
  const order = readOrder(parameters, endpoint, terms);
  const limit = positive(parameters, 'limit', limitDefault);
  if (limit > limitMax) {
    throw new ApiError('bad_data', `limit ${limit} exceeds the configured maximum (${limitMax})`);
  }
  const batchSize = Math.min(positive(parameters, 'batch_size', batchSizeDefault), limit, batchSizeMax);
  const includesMetadata = endpoint === 'search_metric_names' && flag(parameters, 'include_metadata', false);
  const control = call.control(undefined);
  const found = order(matching(await searchedTexts(context, call, request, control), terms, control));
  const shown = found.slice(0, limit);
  const metadata = includesMetadata ? await metadataOf(context, shown) : undefined;
  const field = endpoint === 'search_label_values' ? 'value' : 'name';
  const results = shown.map(({ text, score }) => ({
    [field]: text,
    ...(includesScore && { score }),
    ...metadata?.get(text),
  }));
  const end = { status: 'success', has_more: found.length > limit, returned: Math.min(found.length, limit) };
  const chunks = lines(batches(results, batchSize, completeness(context, call)), end);
  return { chunks, headers: { 'content-type': 'application/x-ndjson; charset=utf-8' } };
}

function searchedRange(context: QueryContext, call: ApiCall): LabelRequest {
  const time = (name: string, fallbackMs: number): number => {
    const text = call.parameters.get(name);
    if (text === '') return fallbackMs;
    try {
      return context.numbers.parseTimestampMs(text);
    } catch (error) {
      throw new ApiError('bad_data', `invalid time value for '${name}': ${errorMessage(error)}`);
    }
  };
  const startMs = time('start', call.nowMs - hourMs);
  const endMs = time('end', call.nowMs);
  if (endMs < startMs) throw new ApiError('bad_data', 'end timestamp must not be before start timestamp');
  const selectors = selectorsParameter(context.parse, call.parameters, withoutParameterName);
  return { selectors, startMs, endMs };
}

async function searchedTexts(
  context: QueryContext,
  call: ApiCall,
  request: LabelRequest,
  control: QueryControl,
): Promise<string[]> {
  const { view } = context;
  if (call.endpoint === 'search_label_names') return view.labelNames(request, control);
  const label = call.endpoint === 'search_metric_names' ? metricNameLabel : call.parameters.get('label');
  if (label === '') throw new ApiError('bad_data', 'missing required parameter "label"');
  return view.labelValues(label, request, control);
}

function readTerms(parameters: Parameters): SearchTerms {
  if (parameters.names().has('search_expr') && parameters.get('search_expr') !== '')
    throw new ApiError('bad_data', 'search_expr is not supported; use search[]');
  const terms = parameters.all('search[]');
  if (terms.length > termsMax) {
    throw new ApiError('bad_data', `too many search[] terms: got ${terms.length}, maximum is ${termsMax}`);
  }
  if (terms.some(({ length }) => length > termLengthMax))
    throw inputTooLarge('the length of a search term', termLengthMax, 'shorten it');
  const threshold = parameters.get('fuzz_threshold') || '0';
  if (!/^[+-]?\d+$/.test(threshold) || Number(threshold) < 0 || Number(threshold) > 100) {
    throw new ApiError('bad_data', `invalid fuzz_threshold ${JSON.stringify(threshold)}: must be 0-100`);
  }
  const algorithm = parameters.get('fuzz_alg') || 'subsequence';
  if (algorithm !== 'subsequence' && algorithm !== 'jarowinkler') {
    const expected = 'must be one of [subsequence jarowinkler]';
    throw new ApiError('bad_data', `unsupported fuzz_alg ${JSON.stringify(algorithm)}: ${expected}`);
  }
  const isCaseSensitive = flag(parameters, 'case_sensitive', true);
  return { terms, algorithm, scoreMin: Number(threshold) / 100, isCaseSensitive };
}

type Order = (found: Found[]) => Found[];

/** Found texts are sorted already. */
function readOrder(parameters: Parameters, endpoint: SearchEndpoint, { terms }: SearchTerms): Order {
  const by = parameters.get('sort_by');
  const direction = parameters.get('sort_dir');
  const refuse = (reason: string): never => {
    throw new ApiError('bad_data', reason);
  };
  if (direction !== '' && by === '') refuse('sort_dir is only valid when sort_by is set');
  if (direction !== '' && by === 'score') refuse('sort_dir is not supported for sort_by=score');
  if (!['', 'asc', 'dsc'].includes(direction)) {
    refuse(`invalid sort_dir ${JSON.stringify(direction)}: must be "asc" or "dsc"`);
  }
  if (by === 'score' && terms.length === 0) refuse('sort_by=score requires search[] to be set');
  if (!['', 'alpha', 'score'].includes(by)) {
    const path = endpoint.replace('search_', '');
    refuse(`invalid sort_by ${JSON.stringify(by)} for ${path}: must be "alpha" or "score"`);
  }
  if (by === 'score') return (found) => found.sort((a, b) => b.score - a.score);
  return direction === 'dsc' ? (found) => found.reverse() : (found) => found;
}

function flag(parameters: Parameters, name: string, fallback: boolean): boolean {
  return parameters.boolean(
    name,
    fallback,
    (text) => new ApiError('bad_data', `invalid ${name} ${JSON.stringify(text)}: must be boolean`),
  );
}

function positive(parameters: Parameters, name: string, fallback: number): number {
  const text = parameters.get(name);
  if (text === '') return fallback;
  const refused = `invalid ${name} ${JSON.stringify(text)}: must be a positive integer`;
  const value = parameters.integer(name, fallback, refused);
  if (value <= 0 || value > Number.MAX_SAFE_INTEGER) throw new ApiError('bad_data', refused);
  return value;
}

function matching(texts: readonly string[], terms: SearchTerms, control: QueryControl): Found[] {
  const match = textMatch(terms);
  return texts.flatMap((text) => {
    control.check();
    const score = match(text);
    return score === undefined ? [] : [{ text, score }];
  });
}

/** Metadata by the name of the metric. */
async function metadataOf(context: QueryContext, found: readonly Found[]): Promise<ReadonlyMap<string, object>> {
  const entries = await metadataOfNames(
    context,
    found.map(({ text }) => text),
  );
  return new Map(
    Array.from(entries, ([name, { type, help, unit }]) => [
      name,
      { type, ...(help !== '' && { help }), ...(unit !== '' && { unit }) },
    ]),
  );
}

/** The first batch is sent even if it is empty, because it has the warnings. */
function* batches(results: readonly object[], size: number, warnings: readonly string[]): Generator<object> {
  yield { results: results.slice(0, size), ...(warnings.length > 0 && { warnings: warnings.toSorted() }) };
  for (let at = size; at < results.length; at += size) yield { results: results.slice(at, at + size) };
}

function* lines(objects: Iterable<object>, end: object): Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ChunkWriter();
  for (const each of objects) {
    writer.text(`${JSON.stringify(each)}\n`);
    if (writer.isFull) yield writer.take();
  }
  writer.text(`${JSON.stringify(end)}\n`);
  yield writer.finish();
}
