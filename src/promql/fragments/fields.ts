// The fields that requests, censuses and fragments share (docs/formats/fragments.md).
import { type ByteReader, type ByteWriter, noCheck, TimbalaError } from '../../base/index.ts';
import { decodeLabels, encodeLabels, type Labels } from '../../model/index.ts';

export function writeLabels(writer: ByteWriter, labels: Labels): void {
  const encoded = encodeLabels(labels);
  writer.uvarint(encoded.length);
  writer.bytes(encoded);
}

export function readLabels(reader: ByteReader): Labels {
  return decodeLabels(reader.bytes(reader.uvarint()));
}

export function writeIds(writer: ByteWriter, ids: readonly bigint[]): void {
  writer.uvarint(ids.length);
  writer.bytes(new Uint8Array(BigUint64Array.from(ids).buffer));
}

/** Calls `tick` for each id. */
export function readIds(reader: ByteReader, tick = noCheck): bigint[] {
  // A copy, because the bytes are not aligned.
  return Array.from(new BigUint64Array(new Uint8Array(reader.bytes(8 * reader.uvarint())).buffer), (id) => {
    tick();
    return id;
  });
}

export function writeList<T>(writer: ByteWriter, items: readonly T[], write: (item: T) => void): void {
  writer.uvarint(items.length);
  for (const item of items) write(item);
}

/** Reads the length of a list. It cannot be above the number of remaining bytes. */
export function readList<T>(reader: ByteReader, read: () => T): T[] {
  const count = reader.uvarint();
  if (count > reader.remaining) throw corrupt(`${count} items in ${reader.remaining} bytes`);
  return Array.from({ length: count }, read);
}

export function corrupt(what: string): TimbalaError {
  return new TimbalaError('FRAGMENT_CORRUPT', `${what}; the samples are asked for instead`);
}
