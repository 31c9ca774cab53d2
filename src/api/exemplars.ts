// /api/v1/query_exemplars: exemplars of all series that an expression selects.
import type { Expression } from '../promql/parse/index.ts';
import type { SeriesExemplars } from '../promql/index.ts';
import { type AnswerChunks, type ApiCall, completeness, optionalTimeParameter, type QueryContext } from './call.ts';
import { withoutParameterName } from './discovery.ts';
import { ApiError } from './errors.ts';
import { successJson } from './expressions.ts';
import { ChunkWriter, labelsJson, labelsWriter, quoteJson } from './chunk-writer.ts';
import { annotationsJson } from './result-json.ts';

export async function answerExemplars(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const startMs = optionalTimeParameter(context, call, 'start', Number.MIN_SAFE_INTEGER);
  const endMs = optionalTimeParameter(context, call, 'end', Number.MAX_SAFE_INTEGER);
  if (endMs < startMs) throw new ApiError('bad_data', 'end timestamp must not be before start timestamp');
  const selectors = context.parse.selectorsOf(parse(context, call)).map(({ matchers }) => matchers);
  if (selectors.length === 0) return successJson({});
  const { series, warnings } = await context.view.exemplars({ selectors, startMs, endMs }, call.control(undefined));
  return exemplarsJson(series, context, [...completeness(context, call), ...warnings]);
}

function parse({ parse: { parseExpression } }: QueryContext, { parameters }: ApiCall): Expression {
  try {
    return parseExpression(parameters.get('query'));
  } catch (error) {
    throw withoutParameterName(error);
  }
}

function* exemplarsJson(
  found: readonly SeriesExemplars[],
  { numbers }: QueryContext,
  warnings: readonly string[],
): AnswerChunks & Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ChunkWriter();
  const writeLabels = labelsWriter(writer, (name) => `${quoteJson(name)}:`, quoteJson);
  writer.text('{"status":"success","data":[');
  for (const [i, { labels, exemplars }] of found.entries()) {
    writer.text(`${i === 0 ? '' : ','}{"seriesLabels":${labelsJson(labels.pairs)},"exemplars":[`);
    for (const [k, { labels: own, value, timestampMs }] of exemplars.entries()) {
      writer.text(k === 0 ? '{"labels":{' : ',{"labels":{');
      writeLabels(own.pairs);
      // To join short texts first would take longer than to write them.
      writer.text('},"value":"');
      writer.text(numbers.formatSampleValue(value));
      writer.text('","timestamp":');
      writer.text(String(timestampMs / 1000));
      writer.text('}');
      if (writer.isFull) yield writer.take();
    }
    writer.text(']}');
  }
  writer.text(`]${annotationsJson(warnings, [])}}`);
  yield writer.finish();
}
