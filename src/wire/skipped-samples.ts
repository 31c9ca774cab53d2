// How a sender of remote write learns what a Timbala node has skipped of a request, and why.
import type { Rejection } from '../model/index.ts';

/** In a response: the number of skipped samples. */
export const skippedHeader = 'x-timbala-skipped-samples';
/** With this header, a sender gets the reasons too. Usual senders would ignore a body, or take it for a failure. */
export const reasonsHeader = 'x-timbala-skipped-reasons';

/** `skipped`: the value of `skippedHeader`. Undefined if the response names no reasons, as after a request without `reasonsHeader`. */
export function skippedIn(status: number, skipped: string | null | undefined, body: string): Rejection[] | undefined {
  return status === 200 && typeof skipped === 'string' ? (JSON.parse(body) as Rejection[]) : undefined;
}
