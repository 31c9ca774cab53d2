// /api/v1/format_query, /api/v1/parse_query and /api/v1/status/tsdb: small answers that query workers make.
import type { CardinalityRow } from '../storage/index.ts';
import type { AnswerChunks, ApiCall, QueryContext } from './call.ts';
import { ApiError } from './errors.ts';
import { ChunkWriter } from './chunk-writer.ts';

export function answerFormatQuery({ parse }: QueryContext, { parameters }: ApiCall): AnswerChunks {
  return dataJson(parse.formatExpression(parse.parseExpression(parameters.get('query'))));
}

export function answerParseQuery({ parse }: QueryContext, { parameters }: ApiCall): AnswerChunks {
  return dataJson(parse.toParseQueryJson(parse.parseExpression(parameters.get('query'))));
}

const tsdbRowsDefault = 10;
const tsdbRowsMax = 10_000;

export async function answerTsdb(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const errorText = 'limit must be a positive number';
  const rowsCount = call.parameters.integer('limit', tsdbRowsDefault, errorText);
  if (rowsCount < 1) throw new ApiError('bad_data', errorText);
  if (rowsCount > tsdbRowsMax) throw new ApiError('bad_data', `limit must not exceed ${tsdbRowsMax}`);
  const control = call.control(undefined);
  const status = await context.view.tsdbStatus(rowsCount, () => control.check());
  const rows = (list: readonly CardinalityRow[]): readonly CardinalityRow[] => list.slice(0, rowsCount);
  return dataJson({
    headStats: {
      numSeries: status.seriesCount,
      numLabelPairs: status.labelPairsCount,
      // Timbala does not count chunks. The field exists because some programs require it.
      chunkCount: status.seriesCount,
      minTime: status.minMs ?? 0,
      maxTime: status.maxMs ?? 0,
    },
    seriesCountByMetricName: rows(status.seriesCountByMetricName),
    labelValueCountByLabelName: rows(status.labelValueCountByLabelName),
    memoryInBytesByLabelName: rows(status.memoryBytesByLabelName),
    seriesCountByLabelValuePair: rows(status.seriesCountByLabelPair),
  });
}

/** Lists the parts, which correspond to Prometheus's blocks. */
export async function answerTsdbBlocks(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const control = call.control(undefined);
  const parts = await context.view.parts(() => control.check());
  const blocks = parts.map(({ id, level, minTimeMs, maxTimeMs, samplesCount, seriesCount }) => ({
    ulid: ulidOf(id),
    minTime: minTimeMs,
    // Exclusive, as in Prometheus.
    maxTime: maxTimeMs + 1,
    stats: { numSamples: samplesCount, numSeries: seriesCount },
    compaction: { level: level + 1 },
    version: 1,
  }));
  return dataJson({ blocks });
}

/** The number of a part as a ULID without a time, because clients expect this form. */
function ulidOf(id: number): string {
  const digits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
  const written = [...id.toString(32)].map((digit) => digits[Number.parseInt(digit, 32)]).join('');
  return written.padStart(26, '0');
}

const dataJson = (data: unknown): AnswerChunks => successJson({ data });

/** Returns an answer in one chunk. */
export function successJson(fields: { readonly data?: unknown; readonly warnings?: readonly string[] }): AnswerChunks {
  const writer = new ChunkWriter();
  writer.text(JSON.stringify({ status: 'success', ...fields }));
  return [writer.finish()];
}
