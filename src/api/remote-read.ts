// /api/v1/read: samples for a Prometheus that uses Timbala as `remote_read`. The main thread reads the body and passes
// its queries to a query worker as parameters, like those of other calls. This file makes answers with samples,
// streamed-read.ts those with chunks.
import { errorMessage, mib, TimbalaError } from '../base/index.ts';
import { decodeHistogram, type HistogramSamples, Matcher, SampleBuffer, SelectorBudget } from '../model/index.ts';
import type { HttpRequest } from '../ports/index.ts';
import {
  decodeReadRequest,
  encodeHistogramMessage,
  encodeLabelFields,
  encodeReadResponse,
  type ReadAnswerType,
  type ReadMatcher,
  type ReadQuery,
  unwrapSnappy,
  WriteRequestBuilder,
  wrapSnappy,
} from '../wire/index.ts';
import type { QueryControl, SelectRequest } from '../promql/index.ts';
import { type AnswerChunks, type ApiCall, completeness, incompleteness, type QueryContext } from './call.ts';
import { ApiError } from './errors.ts';
import { withFewParameters } from './parameters.ts';
import { streamChunks } from './streamed-read.ts';

const bodyBytesMax = mib;
/** Approximate size of a sample in a protobuf message. */
const sampleBytes = 20;

const headersByType = {
  samples: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
  chunks: { 'content-type': 'application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse' },
};

export interface RemoteReadAnswer {
  readonly chunks: AnswerChunks;
  readonly headers: Readonly<Record<string, string>>;
  /** True if the samples are read while the answer is sent. */
  readonly isLazy: boolean;
}

/** The parameters of a `remote_read` call. `match[]`, `start` and `end` are only for the list of queries. */
export async function readRemoteReadTexts(request: HttpRequest): Promise<string[]> {
  const body = await request.readBody(bodyBytesMax, (lengthBytes) => new Uint8Array(lengthBytes));
  let decoded: ReturnType<typeof decodeReadRequest>;
  try {
    decoded = decodeReadRequest(unwrapSnappy(body, bodyBytesMax));
  } catch (error) {
    throw new ApiError('bad_data', errorMessage(error));
  }
  const { answerType } = decoded;
  if (!answerType) {
    const message =
      'REMOTE_READ_TYPE: the client accepts neither SAMPLES nor STREAMED_XOR_CHUNKS, which are the only response types';
    throw new ApiError('bad_data', message);
  }
  const parameters = new URLSearchParams({
    queries: JSON.stringify(decoded.queries),
    answer: answerType,
    partial_response: new URLSearchParams(request.queryText).get('partial_response') ?? '',
  });
  for (const { startMs, endMs, matchers } of decoded.queries) {
    parameters.append('match[]', `{${matchers.map(textOf).join()}}`);
    parameters.append('start', String(startMs / 1000));
    parameters.append('end', String(endMs / 1000));
  }
  return [withFewParameters(parameters.toString())];
}

const textOf = ({ name, operator, value }: ReadMatcher): string => `${name}${operator}${JSON.stringify(value)}`;

export async function answerRemoteRead(context: QueryContext, call: ApiCall): Promise<RemoteReadAnswer> {
  const control = call.control(undefined);
  const queries = JSON.parse(call.parameters.get('queries')) as readonly ReadQuery[];
  const budget = new SelectorBudget('query');
  const requests = queries.map(({ startMs, endMs, matchers }) => ({
    startMs,
    endMs,
    matchers: matchers.map((matcher) => matcherOf(matcher, budget)),
  }));
  const answerType: ReadAnswerType = call.parameters.get('answer') === 'chunks' ? 'chunks' : 'samples';
  const isLazy = answerType === 'chunks';
  const chunks = isLazy
    ? endOnlyIfWhole(streamChunks(await context.view.select(requests, control), requests, control), context, call)
    : await answerSamples(context, requests, control);
  // The format has no place for warnings.
  completeness(context, call);
  return { chunks, headers: headersByType[answerType], isLazy };
}

/**
 * Damage is found only while reading. An answer that must not be sent then gets no regular end.
 */
function* endOnlyIfWhole(
  chunks: AnswerChunks,
  context: QueryContext,
  call: ApiCall,
): Generator<Uint8Array<ArrayBuffer>> {
  yield* chunks;
  const reason = incompleteness(context, call);
  if (reason) throw new TimbalaError('READ_INCOMPLETE', reason);
}

async function answerSamples(
  context: QueryContext,
  requests: readonly SelectRequest[],
  control: QueryControl,
): Promise<AnswerChunks> {
  const builder = new WriteRequestBuilder();
  const samples = new SampleBuffer(256, (additional) => control.addBytes(16 * additional));
  const results: Uint8Array[] = [];
  for (const { series } of await context.view.select(requests, control)) {
    let samplesCount = 0;
    for (const each of series) {
      control.check();
      each.read(samples);
      const histograms = messagesOf(samples.histograms);
      const count = samples.count + histograms.length;
      if (count === 0) continue;
      control.countRead?.(count);
      control.addSamples(count);
      samplesCount += count;
      const fields = encodeLabelFields(each.labels.entries());
      // Each histogram exists three times: in the builder, in the result, and in the answer.
      const histogramBytes = histograms.reduce((sum, { length }) => sum + length, 0);
      control.addBytes(3 * (fields.length + sampleBytes * samples.count + histogramBytes));
      builder.addSeries(fields, samples.timestampsMs, samples.values, 0, samples.count, histograms);
    }
    results.push(builder.take().slice());
    // Samples count for each query on its own.
    control.addSamples(-samplesCount);
  }
  return [wrapSnappy(encodeReadResponse(results))];
}

function messagesOf(histograms: HistogramSamples | undefined): Uint8Array[] {
  if (!histograms) return [];
  const { timestampsMs, encoded } = histograms;
  return encoded.map((bytes, i) => encodeHistogramMessage(decodeHistogram(bytes), timestampsMs[i] as number));
}

function matcherOf({ name, operator, value }: ReadMatcher, budget: SelectorBudget): Matcher {
  try {
    return new Matcher(name, operator, value, budget);
  } catch (error) {
    throw new ApiError('bad_data', errorMessage(error));
  }
}
