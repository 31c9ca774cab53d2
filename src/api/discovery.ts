// Discovery of series and labels: /api/v1/series and the owners of series, /api/v1/labels, /api/v1/label/:name/values.
import { type Matcher, SelectorBudget } from '../model/index.ts';
import type { LabelRequest } from '../promql/index.ts';
import { type AnswerChunks, type ApiCall, completeness, optionalTimeParameter, type QueryContext } from './call.ts';
import { ApiError, invalidParameter, shownText } from './errors.ts';
import { ChunkWriter, labelsJson, labelsWriter, quoteJson } from './chunk-writer.ts';
import type { Parameters } from './parameters.ts';
import { truncatedWarning } from './query.ts';
import { annotationsJson } from './result-json.ts';

export async function answerSeries(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const { request, limit } = seriesRequest(context, call);
  const series = await context.view.series(request, call.control(undefined));
  const writer = new ChunkWriter();
  const writeLabels = labelsWriter(writer, (name) => `${quoteJson(name)}:`, quoteJson);
  return listJson(writer, series, limit, completeness(context, call), ({ pairs }) => {
    writer.text('{');
    writeLabels(pairs);
    writer.text('}');
  });
}

/** The series of each server, with the names of their owners. */
export async function answerSeriesNodes(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const { request, limit } = seriesRequest(context, call);
  const placed = await context.view.ofEachServer.placed(request, call.control(undefined));
  const writer = new ChunkWriter();
  return listJson(writer, placed, limit, completeness(context, call), ({ labels, nodes }) =>
    writer.text(`{"labels":${labelsJson(labels.pairs)},"nodes":${JSON.stringify(nodes)}}`),
  );
}

function seriesRequest(
  context: QueryContext,
  call: ApiCall,
): { readonly request: LabelRequest; readonly limit: number | undefined } {
  call.parameters.checkForm();
  if (call.parameters.all('match[]').length === 0) throw new ApiError('bad_data', 'no match[] parameter provided');
  const limit = call.parameters.limit();
  return { request: labelRequest(context, call, limit, (reason) => invalidParameter('match[]', reason)), limit };
}

export async function answerLabels(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const limit = call.parameters.limit();
  const request = labelRequest(context, call, limit, withoutParameterName);
  const names = await context.view.labelNames(request, call.control(undefined));
  return textsJson(names, limit, completeness(context, call));
}

export async function answerLabelValues(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const name = unescapeName(call.labelName);
  if (name === '' || !name.isWellFormed()) {
    throw new ApiError('bad_data', `invalid label name: ${JSON.stringify(name)}`);
  }
  const limit = call.parameters.limit();
  const request = labelRequest(context, call, limit, withoutParameterName);
  const values = await context.view.labelValues(name, request, call.control(undefined));
  return textsJson(values, limit, completeness(context, call));
}

type SelectorError = (reason: unknown) => ApiError;

/** For routes of labels. Prometheus names the parameter only in errors of /api/v1/series. */
export const withoutParameterName: SelectorError = (reason) => new ApiError('bad_data', shownText(reason));

function labelRequest(
  context: QueryContext,
  call: ApiCall,
  limit: number | undefined,
  selectorError: SelectorError,
): LabelRequest {
  const startMs = optionalTimeParameter(context, call, 'start', Number.MIN_SAFE_INTEGER);
  const endMs = optionalTimeParameter(context, call, 'end', Number.MAX_SAFE_INTEGER);
  const selectors = selectorsParameter(context.parse, call.parameters, selectorError);
  // Requests one more, to find out whether the limit truncates the result.
  return { selectors, startMs, endMs, limit: limit === undefined ? undefined : limit + 1 };
}

/** The selectors of `match[]`. A series must match all matchers of one of them. `use`: how long the node keeps them. */
export function anySelectorsParameter(
  parse: QueryContext['parse'],
  parameters: Parameters,
  selectorError = withoutParameterName,
  use: 'query' | 'kept' = 'query',
): (readonly Matcher[])[] {
  const budget = new SelectorBudget(use);
  try {
    return parameters.all('match[]').map((text) => parse.parseSelector(text, budget));
  } catch (error) {
    throw selectorError(error);
  }
}

/** The same, but each must exclude some series. */
export function selectorsParameter(
  parse: QueryContext['parse'],
  parameters: Parameters,
  selectorError: SelectorError,
  use: 'query' | 'kept' = 'query',
): (readonly Matcher[])[] {
  const selectors = anySelectorsParameter(parse, parameters, selectorError, use);
  // A selector that matches every series is usually a mistake, and expensive. Prometheus refuses it, too.
  const isEmpty = (matchers: readonly Matcher[]): boolean => matchers.every((matcher) => matcher.matchesEmpty);
  if (selectors.some(isEmpty)) throw selectorError('match[] must contain at least one non-empty matcher');
  return selectors;
}

/**
 * Restores an escaped name from a URL. Escaped names begin with `U__`; `__` means an underscore, and `_2e_` a character
 * by its hexadecimal code. Other names are returned unchanged.
 */
export function unescapeName(escaped: string): string {
  if (!escaped.startsWith('U__')) return escaped;
  const body = escaped.slice(3);
  if (!/^(?:[^_]|__|_[0-9a-fA-F]{1,6}_)*$/u.test(body)) return escaped;
  let isValid = true;
  const name = body.replace(/_([0-9a-fA-F]*)_/g, (_all, hex: string) => {
    if (hex === '') return '_';
    const code = Number.parseInt(hex, 16);
    isValid &&= code <= 0x10ffff && !(code >= 0xd800 && code <= 0xdfff);
    return isValid ? String.fromCodePoint(code) : '';
  });
  return isValid ? name : escaped;
}

function textsJson(texts: readonly string[], limit: number | undefined, warnings: readonly string[]): AnswerChunks {
  const writer = new ChunkWriter();
  return listJson(writer, texts, limit, warnings, (text) => writer.quoted(text, JSON.stringify));
}

function* listJson<Item>(
  writer: ChunkWriter,
  items: readonly Item[],
  limit: number | undefined,
  warnings: readonly string[],
  writeItem: (item: Item) => void,
): AnswerChunks & Generator<Uint8Array<ArrayBuffer>> {
  writer.text('{"status":"success","data":[');
  const count = Math.min(items.length, limit ?? Infinity);
  for (let i = 0; i < count; i++) {
    if (i > 0) writer.text(',');
    writeItem(items[i] as Item);
    if (writer.isFull) yield writer.take();
  }
  writer.text(`]${annotationsJson(count < items.length ? [...warnings, truncatedWarning] : warnings, [])}}`);
  yield writer.finish();
}
