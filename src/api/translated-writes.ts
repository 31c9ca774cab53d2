// What the routes share whose requests a worker translates to remote write: OTLP, and the text format.
import { TimbalaError } from '../base/index.ts';
import { summedByCause } from '../model/index.ts';
import type { HttpRequest } from '../ports/index.ts';
import type { WriteRejection } from '../storage/index.ts';
import {
  senderOf,
  type SendingRequest,
  type WriteBody,
  type WriteLimits,
  type WriteObserver,
  type WriteQueue,
  type WriteResult,
} from './write.ts';

export interface TranslatedWrites {
  /** In the order in which they must be written. */
  readonly bodies: readonly WriteBody[];
  /** Number of data points in the bodies. */
  readonly pointsCount: number;
  /** Data points that could not be translated. Each counts as one sample. */
  readonly refusals: readonly WriteRejection[];
}

export interface WriteTranslator<Body> {
  /**
   * Resolves when `write` does, because the bodies are freed then. Throws WIRE_CORRUPT, WIRE_TOO_LARGE, TEXT_INVALID and
   * RPC_CLOSED.
   */
  translate<Result>(body: Body, write: (translated: TranslatedWrites) => Promise<Result>): Promise<Result>;
}

export interface TranslatingDependencies<Body> {
  readonly queue: WriteQueue;
  readonly translator: WriteTranslator<Body>;
  readonly limits: WriteLimits;
  readonly observer: WriteObserver;
}

/** Of one request: half a minute. */
const pausesMax = 120;

/** In a cluster, the error of a write quotes those of its owners. */
const isBusy = (result: WriteResult): boolean =>
  'errorCode' in result && /\b(?:LANE|STORE)_BUSY\b/.test(`${result.errorCode} ${result.fields.what}`);

/**
 * Writes one body after the other, so that a large request does not fill the queue. Throws the first error. A later body waits for room:
 * a repeated request would begin with the first body again, and might never get further.
 */
export async function writeAll(
  queue: WriteQueue,
  bodies: readonly WriteBody[],
  request: SendingRequest & Pick<HttpRequest, 'span' | 'tenant'>,
): Promise<WriteRejection[]> {
  const rejections: WriteRejection[] = [];
  let pausesCount = 0;
  for (const [index, body] of bodies.entries()) {
    const write = (): Promise<WriteResult> =>
      queue.write({ ...body, tenant: request.tenant, sender: senderOf(request) }, request.span);
    let result = await write();
    const mayWait = (): boolean => index > 0 && pausesCount++ < pausesMax;
    while (isBusy(result) && queue.pause && mayWait()) result = await queue.pause().then(write);
    if ('errorCode' in result) {
      // The storage speaks of this body only.
      const consequence = index === 0 ? result.fields.consequence : 'only a part was stored';
      throw new TimbalaError(result.errorCode, { ...result.fields, consequence });
    }
    rejections.push(...result.outcome.rejections);
  }
  return summedByCause(rejections);
}
