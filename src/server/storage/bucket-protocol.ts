// The calls of storage's threads to the main thread, which alone talks to the bucket.
//
// Reading a part is synchronous. So for `fill`, the caller blocks, and the answer comes through shared memory: words for the state and
// for the length of each range, then the ranges one after the other, each with the room that was asked for.
import { kib } from '../../base/index.ts';
import type { ObjectRange, StoredObject } from '../../ports/index.ts';
import type { KeyedRange } from '../../storage/index.ts';

export type BucketHandlers = {
  readonly put: (argument: { readonly key: string; readonly bytes: Uint8Array }) => Promise<void>;
  readonly get: (argument: { readonly key: string; readonly range: ObjectRange | undefined }) => Promise<Uint8Array>;
  readonly list: (prefix: string) => Promise<StoredObject[]>;
  readonly remove: (key: string) => Promise<void>;
  /** Always sets the state in the end, and writes nothing after that. */
  readonly fill: (argument: { readonly ranges: readonly KeyedRange[]; readonly answer: SharedArrayBuffer }) => void;
};

/** After a failure, the first range is the text of its reason. */
export const answerStates = { waiting: 0, filled: 1, notFound: 2, failed: 3 } as const;
export const answerHeaderBytes = kib;

export function answerViews(answer: SharedArrayBuffer): { state: Int32Array; lengths: Int32Array; bytes: Uint8Array } {
  const words = new Int32Array(answer, 0, answerHeaderBytes / Int32Array.BYTES_PER_ELEMENT);
  return { state: words.subarray(0, 1), lengths: words.subarray(1), bytes: new Uint8Array(answer, answerHeaderBytes) };
}
