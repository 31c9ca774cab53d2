// Answers an API call in a query worker: returns a status and chunks of the answer. It never throws.
import type { AnswerChunks, ApiCall, QueryContext, QueryEndpoint } from './call.ts';
import { answerCardinality } from './cardinality.ts';
import { answerDeletePreview } from './delete-preview.ts';
import { answerLabels, answerLabelValues, answerSeries, answerSeriesNodes } from './discovery.ts';
import { type ApiError, errorBody, toApiError } from './errors.ts';
import { answerExemplars } from './exemplars.ts';
import { answerExport, linesHeaders } from './export.ts';
import { answerFederate } from './federate.ts';
import { answerFormatQuery, answerParseQuery, answerTsdb, answerTsdbBlocks } from './expressions.ts';
import { ChunkWriter } from './chunk-writer.ts';
import { answerMetadata } from './metadata.ts';
import { answerQuery, answerQueryRange } from './query.ts';
import { answerRemoteRead } from './remote-read.ts';
import { answerRetentionPreview } from './retention-preview.ts';
import { answerSearch, type SearchEndpoint } from './search.ts';

export interface ApiAnswer {
  readonly status: number;
  readonly chunks: AnswerChunks;
  /** Headers that differ from those of a JSON answer. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * True if the storage is read while the chunks are taken. The session must then stay open, and taking a chunk may
   * throw.
   */
  readonly isLazy: boolean;
  /** The error, for the log and the metrics. */
  readonly error: ApiError | undefined;
}

type Answerer = (context: QueryContext, call: ApiCall) => AnswerChunks | Promise<AnswerChunks>;

const answerers: Readonly<
  Record<Exclude<QueryEndpoint, 'remote_read' | 'export' | 'federate' | SearchEndpoint>, Answerer>
> = {
  query: answerQuery,
  query_range: answerQueryRange,
  series: answerSeries,
  series_nodes: answerSeriesNodes,
  labels: answerLabels,
  label_values: answerLabelValues,
  format_query: answerFormatQuery,
  parse_query: answerParseQuery,
  query_exemplars: answerExemplars,
  metadata: answerMetadata,
  tsdb: answerTsdb,
  tsdb_blocks: answerTsdbBlocks,
  cardinality: answerCardinality,
  delete_preview: answerDeletePreview,
  retention_preview: answerRetentionPreview,
};

export async function answerCall(context: QueryContext, call: ApiCall): Promise<ApiAnswer> {
  try {
    return { status: 200, ...(await answerContent(context, call)), error: undefined };
  } catch (thrown) {
    const error = toApiError(thrown);
    const writer = new ChunkWriter();
    writer.text(errorBody(error));
    return { status: error.status, chunks: [writer.finish()], headers: {}, isLazy: false, error };
  }
}

async function answerContent(
  context: QueryContext,
  call: ApiCall,
): Promise<Pick<ApiAnswer, 'chunks' | 'headers' | 'isLazy'>> {
  const { endpoint } = call;
  if (endpoint === 'remote_read') return answerRemoteRead(context, call);
  if (endpoint === 'export') return { chunks: await answerExport(context, call), headers: linesHeaders, isLazy: true };
  if (endpoint === 'federate') return { ...(await answerFederate(context, call)), isLazy: false };
  if (isSearch(endpoint)) return { ...(await answerSearch(context, call)), isLazy: false };
  return { chunks: await answerers[endpoint](context, call), headers: {}, isLazy: false };
}

const isSearch = (endpoint: QueryEndpoint): endpoint is SearchEndpoint => endpoint.startsWith('search_');
