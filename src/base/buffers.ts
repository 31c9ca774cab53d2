// Frees large buffers at once. Node starts a garbage collection of the whole heap after every so many megabytes of
// array buffers. A node that passes payloads on spent a third of its CPU time on that. Buffers that are freed at once
// do not count.
import { kib } from './units.ts';

/**
 * Frees the buffer of a view. All views of this buffer are empty afterwards. Does nothing if it has been freed already.
 */
export function discard({ buffer }: ArrayBufferView): void {
  if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0);
}

/** Shorter arrays may share a buffer of Node's pool. */
export function isLarge(bytes: Uint8Array): boolean {
  return bytes.length >= 64 * kib;
}

/**
 * Like `discard`, for a buffer of the caller's that Node may have taken from its pool. Node decides that by the size of
 * the allocation, so give `askedBytes` if `bytes` is only a part of it.
 */
export function discardUnlessPooled(bytes: Uint8Array, askedBytes = bytes.length): void {
  if (askedBytes >= Buffer.poolSize / 2) discard(bytes);
}

/** Like `discard`, but spares short arrays. The caller must own the buffer of a long one. */
export function discardIfLarge(bytes: Uint8Array): void {
  if (isLarge(bytes)) discard(bytes);
}
