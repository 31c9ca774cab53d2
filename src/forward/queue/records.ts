// The records of the queue and of its state (docs/formats/forwarding.md). Each has its length and a checksum, so a torn or damaged one is
// never taken for samples.
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, mib } from '../../base/index.ts';
import type { WriteVersion } from '../../wire/index.ts';
import type { SampleTimes } from '../gaps.ts';

const version = 1;
const headerBytes = 8;
/** A damaged length must not fill the memory. */
const contentBytesMax = 32 * mib;

/** A larger body may not fit into a record. */
export const pushedBodyBytesMax = contentBytesMax - mib;
/** No tenant has a slash. So earlier releases take a pushed batch for that of a tenant without an entry, and skip it. */
const pushedSuffix = '/pushed';

/** The name under which the pushed batches of a tenant are queued. */
export const pushedTenant = (tenant: string): string => tenant + pushedSuffix;

/** The names of the batches that an entry sends. */
export const queuedTenantsOf = ({ tenant, pushed }: { readonly tenant: string; readonly pushed?: boolean }): string[] =>
  pushed ? [tenant, pushedTenant(tenant)] : [tenant];

/** A request of a sender. `times`: those of the samples that storage has accepted. */
export interface PushedRequest {
  readonly version: WriteVersion;
  readonly times: SampleTimes;
}

/** A scrape, a set of stale markers, one write of rule results, or a pushed request. A large scrape comes as several batches. */
export interface QueuedBatch {
  readonly tenant: string;
  readonly isOfRules: boolean;
  readonly queuedMs: number;
  readonly pushed?: PushedRequest;
  /** From `packRequest`: the body of a pushed request, or a WriteRequest whose series each have one sample, histogram or exemplar. */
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
  const length = header.u32();
  const checksum = header.u32();
  const content = read(headerBytes, length > contentBytesMax ? 0 : length);
  if (content[0] !== version || content.length < length || crc32(content) !== checksum) return undefined;
  return { content: new ByteReader(content, 1), sizeBytes: headerBytes + length };
}

export function encodeBatches(batches: readonly QueuedBatch[]): Uint8Array {
  const target = new ByteWriter(
    batches.reduce((sum, { packed, tenant }) => sum + packed.length + tenant.length + 64, 0),
  );
  for (const { tenant, isOfRules, queuedMs, pushed, packed } of batches) {
    writeRecord(target, () => {
      target.i64(queuedMs);
      target.u8(Number(isOfRules));
      target.string(pushed ? pushedTenant(tenant) : tenant);
      if (pushed) {
        target.u8(pushed.version);
        target.i64(pushed.times.fromMs);
        target.i64(pushed.times.toMs);
      }
      target.bytes(packed);
    });
  }
  return target.view();
}

export function decodeBatch(content: ByteReader): QueuedBatch {
  const queuedMs = content.i64();
  const isOfRules = content.u8() === 1;
  const tenant = content.string();
  if (!tenant.endsWith(pushedSuffix)) return { tenant, isOfRules, queuedMs, packed: content.bytes(content.remaining) };
  const pushed = { version: content.u8() as WriteVersion, times: { fromMs: content.i64(), toMs: content.i64() } };
  const packed = content.bytes(content.remaining);
  return { tenant: tenant.slice(0, -pushedSuffix.length), isOfRules, queuedMs, pushed, packed };
}
