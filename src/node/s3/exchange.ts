// One HTTP request to a bucket and its whole answer, within deadlines. It follows no redirect, so that signed requests
// go only to the endpoint that the operator has named.
import { once } from 'node:events';
import { type ClientRequest, type IncomingHttpHeaders, type IncomingMessage, request as plainRequest } from 'node:http';
import { mib, secondMs } from '../../base/index.ts';

/**
 * A larger body waits for "100 Continue". A server that refuses a request closes the connection, and its reason would
 * be lost while we are still writing.
 */
const unaskedBodyBytesMax = mib;
/** Some proxies never say "100 Continue". */
const continueWaitMs = secondMs;

export interface BucketRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Is not read after the exchange has settled. */
  readonly body?: Uint8Array;
}

export interface BucketAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Shares its buffer with nothing. */
  readonly body: Uint8Array;
}

export interface ExchangeDeadlines {
  /** Without a byte in either direction. */
  readonly idleMs: number;
  readonly wholeMs: number;
}

/** `authority` is a PEM text. Rejects with the error of the socket, also if only a part of the answer has arrived. */
export async function exchange(
  { method, url, headers, body }: BucketRequest,
  { idleMs, wholeMs }: ExchangeDeadlines,
  authority: string | undefined,
): Promise<BucketAnswer> {
  const request = url.startsWith('https:') ? (await import('node:https')).request : plainRequest;
  const asksFirst = body !== undefined && body.length > unaskedBodyBytesMax;
  const sent = request(url, {
    method,
    headers: {
      ...headers,
      ...(body && { 'content-length': body.length }),
      ...(asksFirst && { expect: '100-continue' }),
    },
    timeout: idleMs,
    ...(authority !== undefined && { ca: authority }),
  });
  const failed = Promise.withResolvers<never>();
  const giveUp = (text: string) => (): void => failed.reject(new Error(text));
  sent.on('error', failed.reject).on('timeout', giveUp(`no answer for ${idleMs / secondMs} s`));
  const deadline = setTimeout(giveUp(`the answer was not complete after ${wholeMs / secondMs} s`), wholeMs);
  const sendBody = (): void => void (sent.writableEnded || sent.end(body));
  const waiting = asksFirst ? setTimeout(sendBody, continueWaitMs) : undefined;
  if (asksFirst) sent.on('continue', sendBody);
  else sendBody();
  try {
    const answer = await Promise.race([failed.promise, answerTo(sent)]);
    if (!sent.writableFinished) sent.destroy();
    return answer;
  } catch (error) {
    sent.destroy();
    throw error;
  } finally {
    clearTimeout(deadline);
    clearTimeout(waiting);
  }
}

async function answerTo(sent: ClientRequest): Promise<BucketAnswer> {
  const [answer] = (await once(sent, 'response')) as [IncomingMessage];
  const { statusCode: status = 0, headers } = answer;
  const body = await bodyOf(answer).catch((cause: unknown) => {
    throw new Error('the connection ended in the middle of the answer', { cause });
  });
  return { status, headers, body };
}

async function bodyOf(answer: IncomingMessage): Promise<Uint8Array> {
  const length = answer.headers['content-length'];
  if (length === undefined) return new Uint8Array(Buffer.concat(await answer.toArray()));
  // Filled while it arrives, so that a large object is not in memory twice.
  const body = new Uint8Array(Number(length));
  let filled = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    body.set(chunk, filled);
    filled += chunk.length;
  }
  return body;
}
