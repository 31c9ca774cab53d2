// Type, help and unit of metric families as bytes: the content of the file `metadata`, and what members send each other
// (docs/formats/metadata.md).
import { defaultTenant } from '../../model/index.ts';
import { ByteReader, ByteWriter, TimbalaError } from '../../base/index.ts';
import type { MetricMetadata } from '../../wasm/index.ts';

const version = 1;

/** In an entry, the name of a metric begins with its tenant between two of these, unless that is `default`. */
export const tenantDelimiter = '\0';

export const keyOf = (tenant: string, metric: string): string =>
  tenant === defaultTenant ? metric : `${tenantDelimiter}${tenant}${tenantDelimiter}${metric}`;
export const tenantOfKey = (key: string): string =>
  key.startsWith(tenantDelimiter) ? key.slice(1, key.indexOf(tenantDelimiter, 1)) : defaultTenant;
export const metricOfKey = (key: string): string =>
  key.startsWith(tenantDelimiter) ? key.slice(key.indexOf(tenantDelimiter, 1) + 1) : key;

export interface MetadataEntry extends MetricMetadata {
  /** When a client last sent these texts, to within an hour. Of two entries for one metric, the later one stays. */
  readonly sentMs: number;
}

export interface MetadataEntries {
  readonly entries: readonly MetadataEntry[];
  /** Entries have been dropped at some time, because there were too many. */
  readonly isIncomplete: boolean;
}

export function writeEntry(writer: ByteWriter, { metric, sentMs, type, help, unit }: MetadataEntry): void {
  writer.string(metric);
  writer.uvarint(sentMs);
  for (const text of [type, help, unit]) writer.string(text);
}

export function encodeEntries({ entries, isIncomplete }: MetadataEntries): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(version);
  writer.u8(Number(isIncomplete));
  for (const entry of entries) writeEntry(writer, entry);
  return writer.copy();
}

/** Throws METADATA_VERSION and DECODE_…. */
export function decodeEntries(bytes: Uint8Array): MetadataEntries {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== version) {
    throw new TimbalaError('METADATA_VERSION', `it has format version ${found}, and this program reads ${version}`);
  }
  const isIncomplete = reader.u8() !== 0;
  const entries: MetadataEntry[] = [];
  while (reader.remaining > 0) {
    const metric = reader.string();
    const sentMs = reader.uvarint();
    entries.push({ metric, sentMs, type: reader.string(), help: reader.string(), unit: reader.string() });
  }
  return { entries, isIncomplete };
}

/** Encoded entries, without those of other tenants. Throws the errors of `decodeEntries`. */
export function metadataOfTenant(encoded: Uint8Array, tenant: string): Uint8Array {
  const { entries, isIncomplete } = decodeEntries(encoded);
  return encodeEntries({ entries: entries.filter(({ metric }) => tenantOfKey(metric) === tenant), isIncomplete });
}

/** Undefined if it has only one entry. */
export function halvesOfMetadata(encoded: Uint8Array): Uint8Array[] | undefined {
  const { entries, isIncomplete } = decodeEntries(encoded);
  const middle = entries.length >> 1;
  if (middle === 0) return undefined;
  return [entries.slice(0, middle), entries.slice(middle)].map((half) =>
    encodeEntries({ entries: half, isIncomplete }),
  );
}
