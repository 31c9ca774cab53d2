// One HTTP request to a bucket, or for its keys, and its whole answer, within deadlines. It follows no redirect, so that signed requests
// go only to the endpoint that the operator has named.
import { once } from 'node:events';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { mib, secondMs } from '../../base/index.ts';
import { type Route, startRequest } from '../outgoing/request.ts';

/**
 * A larger body waits for "100 Continue". A server that refuses a request closes the connection, and its reason would
 * be lost while we are still writing.
 */
const unaskedBodyBytesMax = mib;
/** Some proxies never say "100 Continue". */
const continueWaitMs = secondMs;

export interface BucketRequest {
  readonly method: string;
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

/** Rejects with the error of the socket, also if only a part of the answer has arrived. */
export async function exchange(
  { method, url, headers, body }: BucketRequest,
  { idleMs, wholeMs }: ExchangeDeadlines,
  route: Route,
): Promise<BucketAnswer> {
  const asksFirst = body !== undefined && body.length > unaskedBodyBytesMax;
  const allHeaders = {
    ...headers,
    ...(body && { 'content-length': body.length }),
    ...(asksFirst && { expect: '100-continue' }),
  };
  const sent = startRequest(new URL(url), { method, headers: allHeaders, idleMs }, route);
  const failed = Promise.withResolvers<never>();
  sent.on('error', failed.reject);
  const giveUp = (): void => failed.reject(new Error(`the response was not complete after ${wholeMs / secondMs} s`));
  const deadline = setTimeout(giveUp, wholeMs);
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
    throw new Error('the connection ended in the middle of the response', { cause });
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
