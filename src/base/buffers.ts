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

/** Like `discard`, but spares short arrays, which may share a buffer of Node's pool. The caller must own the buffer of a long one. */
export function discardIfLarge(bytes: Uint8Array): void {
  if (bytes.length >= 64 * kib) discard(bytes);
}
