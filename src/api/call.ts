// An API call that a query worker answers, and what its handler needs: the engine, the reader of the storage, and
// PromQL's parser. All of this is passed in, so that the same handlers also run in one thread, and in tests over a
// storage in memory.
import type { NumberText } from '../export/index.ts';
import type { Tenants } from '../model/index.ts';
import type { FloatHistogram, Others, PromqlEngine, QueryControl, SeriesView } from '../promql/index.ts';
import type * as PromqlNumbers from '../promql/numbers/index.ts';
import type * as PromqlParse from '../promql/parse/index.ts';
import type { MetadataPage, PartEntry, TsdbStatus } from '../storage/index.ts';
import { ApiError, invalidParameter } from './errors.ts';
import type { Parameters } from './parameters.ts';
import type { ReadStats } from './query-stats.ts';
import type { WaitTimes } from './query-waits.ts';

export type QueryEndpoint =
  | 'query'
  | 'query_range'
  | 'series'
  | 'series_nodes'
  | 'labels'
  | 'label_values'
  | 'format_query'
  | 'parse_query'
  | 'query_exemplars'
  | 'metadata'
  | 'remote_read'
  | 'export'
  | 'tsdb'
  | 'tsdb_blocks'
  | 'cardinality'
  | 'delete_preview'
  | 'retention_preview'
  | 'federate'
  | 'search_metric_names'
  | 'search_label_names'
  | 'search_label_values';

/**
 * Formats samples as JSON: `[1435781430.781,"0.25"]`, separated by commas. The returned bytes are valid until the next
 * call.
 */
export interface SampleText extends NumberText {
  samples(timestampsMs: Float64Array, values: Float64Array, from: number, to: number): Uint8Array;
  sample(timeMs: number, value: number): Uint8Array;
}

/** All that a handler can know of what is stored: the series, and this node's figures about them. */
export interface ApiView extends SeriesView {
  /** Series and metadata are only theirs. The figures below are those of all tenants. */
  readonly tenants: Tenants;
  /** The warnings that tell of samples which are known to be missing. */
  lacks(): readonly string[];
  /** Metadata that this node has received for these metric families. */
  metadataOf(metrics: readonly string[]): Promise<MetadataPage['entries']>;
  tsdbStatus(rowsMax: number, check: () => void): Promise<TsdbStatus>;
  /** The parts of this node, sorted by time. */
  parts(check: () => void): Promise<readonly PartEntry[]>;
}

export interface QueryContext {
  readonly engine: PromqlEngine;
  /** Undefined: no other thread helps with range queries. */
  readonly others?: Others | undefined;
  readonly view: ApiView;
  readonly parse: typeof PromqlParse;
  readonly numbers: typeof PromqlNumbers;
  readonly sampleText: SampleText;
  /** `{"count":"5","sum":"18.4","buckets":[[0,"0.5","1","2"]]}` */
  readonly histogramJson: (histogram: FloatHistogram) => string;
  /** Monotonic time in ms, for the timings of `stats`. */
  monotonicMs(): number;
}

export interface ApiCall {
  readonly endpoint: QueryEndpoint;
  readonly parameters: Parameters;
  /** Decoded name of label/:name/values; empty for other routes. */
  readonly labelName: string;
  /** The header `X-Prometheus-Use-Start-Timestamps`. */
  readonly startTimestampsHeader?: string | undefined;
  /** The header `Accept`, for answers with several formats. */
  readonly acceptHeader?: string | undefined;
  /** Names and values in turn. /federate adds these labels to each series that lacks them. */
  readonly federatedLabels?: readonly string[] | undefined;
  /** Wall clock time at arrival. A query without a time is evaluated at this time. */
  readonly nowMs: number;
  /** How long the call waited in the queue. */
  readonly queuedMs: number;
  /** For Explain. It also has the wait for a busy worker. */
  readonly waitedMs?: WaitTimes;
  /** Gets the figures of an evaluated expression. */
  readonly onStats?: (stats: ReadStats) => void;
  /** The limits of this call. `timeoutMs` counts from its arrival; undefined: the limit of the server. */
  control(timeoutMs: number | undefined): QueryControl;
}

/** A handler makes the whole answer before it yields the first chunk, because an error can't follow a 200. */
export type AnswerChunks = Iterable<Uint8Array<ArrayBuffer>>;

/** Reads `time`, `start` or `end` of a query. */
export function timeParameter(context: QueryContext, call: ApiCall, name: string): number {
  try {
    return context.numbers.parseTimestampMs(call.parameters.get(name));
  } catch (error) {
    throw invalidParameter(name, error);
  }
}

/** Like `timeParameter`, but `fallbackMs` if it is not set. Prometheus's error has another text in this case. */
export function optionalTimeParameter(
  context: Pick<QueryContext, 'numbers'>,
  { parameters }: Pick<ApiCall, 'parameters'>,
  name: string,
  fallbackMs: number,
): number {
  const text = parameters.get(name);
  if (text === '') return fallbackMs;
  try {
    return context.numbers.parseTimestampMs(text);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw invalidParameter(name, `invalid time value for '${name}': ${reason}`);
  }
}

/** A program acts on these answers, and many clients drop their warnings. A list of names is still of use if some are missing. */
const endpointsOfSamples: readonly QueryEndpoint[] = [
  'query',
  'query_range',
  'query_exemplars',
  'federate',
  'remote_read',
];

/** Why the answer must not be sent. Undefined if it may be. */
export function incompleteness({ view }: QueryContext, { parameters, endpoint }: ApiCall): string | undefined {
  const text = parameters.get('partial_response');
  if (!['', 'true', 'false'].includes(text)) {
    throw invalidParameter('partial_response', `cannot parse ${JSON.stringify(text)}: "true" or "false" is expected`);
  }
  // The lines of an export have no place for warnings, and its user may delete the original.
  if (text === 'false' || (text === '' && endpoint === 'export')) return view.warnings().join('; ') || undefined;
  if (text === 'true' || !endpointsOfSamples.includes(endpoint) || view.lacks().length === 0) return undefined;
  const remedy =
    'The Status page says how to get them back, or how to give them up. With partial_response=true, you get the rest';
  return `${view.warnings().join('; ')}. ${remedy}`;
}

/**
 * Warnings about samples that may be missing. This throws `unavailable` instead if they are known to be missing, or if the call says
 * `partial_response=false`.
 */
export function completeness(context: QueryContext, call: ApiCall): readonly string[] {
  const reason = incompleteness(context, call);
  if (reason) throw new ApiError('unavailable', `READ_INCOMPLETE: ${reason}`);
  return context.view.warnings();
}
