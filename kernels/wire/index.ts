// The wire kernel: decodes untrusted remote-write requests (snappy, protobuf) into validated columns. It has its own memory, so an invalid
// request can at worst end this instance. Only src/wasm/wire.ts uses it; layout.ts has the memory map.
import { clearCache, initializeCache } from './cache.ts';
import { initializeCrc } from './crc32.ts';
import { takeNotedEntries } from './handover.ts';
import { bodyAddress, headerDecompressedBytes, headerErrorOffset, initializeLayout, rawAddress, rawBytesMax } from './layout.ts';
import { readRequest, setNewSeriesReference } from './request.ts';
import { decompress, readSnappyLength, snappyPosition } from '../common/snappy.ts';
import { statusDecompressedTooLarge, statusSnappyCorrupt } from './status.ts';
import { setTenant } from './tenant.ts';

export { insertListed, listAddress, listPages, listPlaces, pageAfterList, takeNotedEntries } from './handover';

/** Prepares memory for requests up to these sizes. Returns false if there is not enough. */
export function initialize(bodyBytesMax: u32, decompressedBytesMax: u32, cacheBytesMax: u32): bool {
  initializeCrc();
  return initializeLayout(bodyBytesMax, decompressedBytesMax) && initializeCache(cacheBytesMax);
}

/**
 * Decodes the request in the body buffer. Times are whole milliseconds or infinite, passed as f64 for JavaScript. `version` is 2 for remote
 * write 2.0, otherwise 1.0 is used. `tenantBytes`: the length of the name at tenantAddress.
 */
export function decode(bodyBytes: u32, minMs: f64, maxMs: f64, version: u32, tenantBytes: u32): i32 {
  takeNotedEntries();
  setTenant(tenantBytes);
  const bodyEnd = bodyAddress + bodyBytes;
  const length = readSnappyLength(bodyAddress, bodyEnd);
  if (length < 0) {
    store<u32>(headerErrorOffset, 0);
    return statusSnappyCorrupt;
  }
  store<u32>(headerDecompressedBytes, <u32>length);
  if (length > <i64>rawBytesMax) return statusDecompressedTooLarge;
  if (!decompress(bodyEnd, rawAddress, <u32>length)) {
    store<u32>(headerErrorOffset, <u32>(snappyPosition - bodyAddress));
    return statusSnappyCorrupt;
  }
  return readRequest(<u32>length, version, <i64>minMs, <i64>maxMs);
}

/** Sets the head's reference for a new series of the last request. */
export function setReference(index: u32, reference: u32): void {
  setNewSeriesReference(index, reference);
}

/** Empties the raw-hash cache. */
export function clearReferences(): void {
  takeNotedEntries();
  clearCache();
}
