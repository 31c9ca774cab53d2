// What the routes share whose requests a worker translates to remote write: OTLP, and the text format.
import { TimbalaError } from '../base/index.ts';
import type { HttpRequest } from '../ports/index.ts';
import type { WriteRejection } from '../storage/index.ts';
import { senderOf, type WriteBody, type WriteLimits, type WriteObserver, type WriteQueue } from './write.ts';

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

/** Writes one body after the other, so that a large request does not fill the queue. Throws the first error. */
export async function writeAll(
  queue: WriteQueue,
  bodies: readonly WriteBody[],
  request: Pick<HttpRequest, 'span' | 'tenant' | 'user' | 'clientAddress'>,
): Promise<WriteRejection[]> {
  const byReason = new Map<string, WriteRejection>();
  for (const [index, body] of bodies.entries()) {
    const result = await queue.write({ ...body, tenant: request.tenant, sender: senderOf(request) }, request.span);
    if ('errorCode' in result) {
      const { errorCode, errorMessage: message } = result;
      const reason = message.replace(`${errorCode}: `, '');
      // The storage speaks of this body only.
      throw new TimbalaError(
        errorCode,
        index === 0 ? reason : reason.replace('nothing was stored', 'only a part was stored'),
      );
    }
    for (const rejection of result.outcome.rejections) {
      const earlier = byReason.get(rejection.reason) ?? { ...rejection, samplesCount: 0 };
      byReason.set(rejection.reason, { ...earlier, samplesCount: earlier.samplesCount + rejection.samplesCount });
    }
  }
  return [...byReason.values()];
}
