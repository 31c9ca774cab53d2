// The records of the queue and of its state (docs/formats/forwarding.md). Each has its length and a checksum, so a torn or damaged one is
// never taken for samples.
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, mib } from '../../base/index.ts';

const version = 1;
const headerBytes = 8;
/** A damaged length must not fill the memory. */
const contentBytesMax = 32 * mib;

/** A scrape, a set of stale markers, or one write of rule results. A large one comes as several batches. */
export interface QueuedBatch {
  readonly tenant: string;
  readonly isOfRules: boolean;
  readonly queuedMs: number;
  /** A WriteRequest from `packRequest`. Each of its series has one sample, histogram or exemplar. */
  readonly packed: Uint8Array;
}

export function writeRecord(target: ByteWriter, writeContent: () => void): void {
  const start = target.length;
  target.bytes(new Uint8Array(headerBytes));
  target.u8(version);
  writeContent();
  const content = target.view().subarray(start + headerBytes);
  target.setU32(start, content.length);
  target.setU32(start + 4, crc32(content));
}

/** `read` may return fewer bytes than it is asked for. Undefined if there is no whole record of a known version. */
export function readRecord(
  read: (offset: number, count: number) => Uint8Array,
): { readonly content: ByteReader; readonly sizeBytes: number } | undefined {
  const header = new ByteReader(read(0, headerBytes));
  if (header.remaining < headerBytes) return undefined;
  const [length, checksum] = [header.u32(), header.u32()];
  const content = read(headerBytes, length > contentBytesMax ? 0 : length);
  if (content[0] !== version || content.length < length || crc32(content) !== checksum) return undefined;
  return { content: new ByteReader(content, 1), sizeBytes: headerBytes + length };
}

export function encodeBatches(batches: readonly QueuedBatch[]): Uint8Array {
  const target = new ByteWriter(
    batches.reduce((sum, { packed, tenant }) => sum + packed.length + tenant.length + 32, 0),
  );
  for (const { tenant, isOfRules, queuedMs, packed } of batches) {
    writeRecord(target, () => {
      target.i64(queuedMs);
      target.u8(Number(isOfRules));
      target.string(tenant);
      target.bytes(packed);
    });
  }
  return target.view();
}

export const decodeBatch = (content: ByteReader): QueuedBatch => ({
  queuedMs: content.i64(),
  isOfRules: content.u8() === 1,
  tenant: content.string(),
  packed: content.bytes(content.remaining),
});
