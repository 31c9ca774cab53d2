// /api/v1/export in the main thread. Each slice of an export (src/api/export-cursor.ts) is a job that takes its turn in the queue, and has
// the limits of a query. If it reaches one, loses its worker, or gives its memory to a query because its client is slow, another job goes
// on from the last cursor. So an export has no limit of time, and keeps neither memory nor a state of the storage for long.
import { ApiError, errorBody, linesHeaders, toApiError } from '../../api/index.ts';
import { hasCode, present, secondMs } from '../../base/index.ts';
import { exportFramesType, type ExportNote, frameHead } from '../../export/index.ts';
import { type Clock, type HttpAnswer, sleep } from '../../ports/index.ts';
import { AnswerEncoder, chooseEncoding, type ContentEncoding } from './answer-encoder.ts';
import type { AnswerCall, AnswerChunk } from './protocol.ts';
import type { WatchedQuery } from './watched-queries.ts';

/** The pauses after jobs in a row that have failed without a chunk. A response that has not begun gets only the first. */
const pausesMs = [0, secondMs, 2 * secondMs, 5 * secondMs, 10 * secondMs];
const passingTypes: readonly ApiError['type'][] = ['timeout', 'unavailable'];

/** What differs from the call of a query. */
export type SliceCall = Pick<AnswerCall, 'parameterTexts' | 'encoding' | 'encodedBefore'>;
/** Runs the job of a slice. Throws its error. */
type SliceReader = (call: SliceCall) => AsyncIterable<AnswerChunk>;

interface NotedChunk extends AnswerChunk {
  readonly note: ExportNote;
}

/** Resolves with the first text, so that an error before it becomes the status of the response. */
export async function answerExport(query: WatchedQuery, readSlice: SliceReader, clock: Clock): Promise<HttpAnswer> {
  const { request, progress } = query;
  const isFramed = request.header('accept') === exportFramesType;
  const encoding = isFramed ? 'identity' : chooseEncoding(request.header('accept-encoding'));
  const chunks = chunksOf(query, encoding, readSlice, clock);
  // The server never begins the stream of a client that has gone.
  const giveUp = (): void => void chunks.return();
  request.onDisconnect(giveUp);
  let first = await nextOf(chunks);
  const isBeginning = ({ chunk, note }: NotedChunk): boolean =>
    isFramed || chunk.length > 0 || note.cursor === undefined;
  while (!isBeginning(first)) first = await nextOf(chunks);
  if (progress.isCancelled) giveUp();
  async function* all(): AsyncGenerator<NotedChunk> {
    try {
      let last = first;
      yield last;
      while (last.note.cursor !== undefined) yield (last = await nextOf(chunks));
    } finally {
      giveUp();
    }
  }
  const headers = {
    ...(isFramed ? { 'content-type': exportFramesType } : linesHeaders),
    vary: 'accept, accept-encoding',
    ...(encoding !== 'identity' && { 'content-encoding': encoding }),
  };
  return { status: 200, headers, body: isFramed ? framesOf(all()) : textOf(all(), encoding) };
}

async function nextOf(chunks: AsyncIterator<NotedChunk, void>): Promise<NotedChunk> {
  const { done, value } = await chunks.next();
  if (done) throw new ApiError('canceled', 'the export was canceled');
  return value;
}

async function* chunksOf(
  { parameterTexts, progress }: WatchedQuery,
  encoding: ContentEncoding,
  readSlice: SliceReader,
  clock: Clock,
): AsyncGenerator<NotedChunk, void> {
  let call: SliceCall = { parameterTexts, encoding };
  for (let failuresCount = 0; ;) {
    try {
      for await (const chunk of readSlice(call)) {
        const note = present(chunk.note, 'the note of an export');
        yield { ...chunk, note };
        if (note.cursor === undefined) return;
        // The first text that has a parameter counts.
        const texts = [new URLSearchParams({ cursor: note.cursor }).toString(), ...parameterTexts];
        call = { parameterTexts: texts, encoding, encodedBefore: chunk.encoded };
        failuresCount = 0;
      }
    } catch (error) {
      const hasBegun = call.parameterTexts !== parameterTexts;
      const pauseMs = hasBegun || failuresCount === 0 ? pausesMs[failuresCount++] : undefined;
      if (progress.isCancelled || pauseMs === undefined || !isPassing(error)) throw error;
      if (pauseMs > 0) await sleep(clock, pauseMs);
    }
  }
}

const isPassing = (error: unknown): boolean =>
  hasCode(error, 'HTTP_READER_SLOW', 'QUERY_TOO_MUCH_MEMORY', 'MEMORY_REFUSED') ||
  passingTypes.includes(toApiError(error).type);

/** After a break, the command asks for the rest, and so learns the error. */
async function* framesOf(chunks: AsyncIterable<NotedChunk>): AsyncGenerator<Uint8Array> {
  for await (const { chunk, note } of chunks) {
    yield frameHead(note, chunk.length);
    if (chunk.length > 0) yield chunk;
  }
}

/** A response that fails gets the error as its last line, and no regular end. */
async function* textOf(chunks: AsyncIterable<NotedChunk>, encoding: ContentEncoding): AsyncGenerator<Uint8Array> {
  const encoder = new AnswerEncoder(encoding, 0, false);
  try {
    for await (const { chunk, encoded } of chunks) {
      encoder.goOnFrom(encoded);
      if (chunk.length > 0) yield chunk;
    }
  } catch (error) {
    yield encoder.encode(Buffer.from(`\n${errorBody(toApiError(error))}\n`), false);
    throw error;
  }
}
