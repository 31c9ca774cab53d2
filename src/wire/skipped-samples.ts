// How a sender of remote write learns what a Timbala node has skipped of a request, and why.
import type { Rejection } from '../model/index.ts';

/** In a response: the number of skipped samples. */
export const skippedHeader = 'x-timbala-skipped-samples';
/** With this header, a sender gets the reasons too. Usual senders would ignore a body, or take it for a failure. */
export const reasonsHeader = 'x-timbala-skipped-reasons';
/** In the response to a command's request without series: JSON with the flags that decide what an import may store, and how. */
export const importFlagsHeader = 'x-timbala-flags';

/** The first reason of a body that was cut off. */
const firstText = /"text":"((?:[^"\\]|\\.)*)/;

/**
 * What a successful response says was not stored. `skipped` is the value of `skippedHeader`, without which the result is undefined. The
 * header's count still holds if the client has cut the body off, or a proxy has removed `reasonsHeader`.
 */
export function skippedIn(status: number, skipped: string | null | undefined, body: string): Rejection[] | undefined {
  if (status < 200 || status >= 300 || typeof skipped !== 'string') return undefined;
  try {
    return [...(JSON.parse(body) as Rejection[])];
  } catch {
    const text = firstText.exec(body)?.[1] ?? 'the receiver has named no reason';
    return [{ reason: 'SAMPLES_SKIPPED', text, samplesCount: Number(skipped) || 0 }];
  }
}
