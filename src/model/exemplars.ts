// Exemplars, and the encoding of all exemplars that a series has at one timestamp (docs/formats/exemplars.md). Equal
// sets have equal bytes, whatever the order of the sender.
import { ByteReader, ByteWriter, compareBytes, TimbalaError } from '../base/index.ts';
import { encodeLabels, LabelsDecoder } from './label-bytes.ts';
import type { Labels } from './labels.ts';

/** One observation as an example for others of its series. Its labels usually contain a trace id. */
export interface Exemplar {
  readonly labels: Labels;
  readonly value: number;
}

/** The first byte of encoded exemplars. An encoded histogram never begins with it (histogram-bytes.ts). */
const exemplarsMark = 0x80;
/** Maximum number of stored exemplars for a series at one timestamp. */
export const exemplarsMax = 10;

/** Removes duplicates. If there are more than `exemplarsMax`, it keeps the first ones in the order of their bytes. */
export function encodeExemplars(exemplars: readonly Exemplar[]): Uint8Array<ArrayBuffer> {
  const all = exemplars.map(encodeExemplar).sort(compareBytes);
  const unique = all.filter((bytes, i) => i === 0 || compareBytes(bytes, all[i - 1] as Uint8Array) !== 0);
  const kept = unique.slice(0, exemplarsMax);
  const writer = new ByteWriter();
  writer.u8(exemplarsMark);
  writer.u8(kept.length);
  for (const bytes of kept) writer.bytes(bytes);
  return writer.copy();
}

function encodeExemplar({ labels, value }: Exemplar): Uint8Array {
  const writer = new ByteWriter();
  const labelBytes = encodeLabels(labels);
  writer.f64(value);
  writer.uvarint(labelBytes.length);
  writer.bytes(labelBytes);
  return writer.copy();
}

/**
 * With one `decoder`, the exemplars of several calls share the names of their labels. Throws DECODE_…, LABELS_CORRUPT and
 * EXEMPLARS_CORRUPT for bytes that `encodeExemplars` would not write.
 */
export function decodeExemplars(bytes: Uint8Array, decoder = new LabelsDecoder()): Exemplar[] {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== exemplarsMark) throw new TimbalaError('EXEMPLARS_CORRUPT', 'these bytes are not exemplars');
  const exemplars: Exemplar[] = [];
  for (let count = reader.u8(); count > 0; count--) {
    const value = reader.f64();
    exemplars.push({ labels: decoder.decode(reader.bytes(reader.uvarint())), value });
  }
  if (reader.remaining > 0) throw new TimbalaError('EXEMPLARS_CORRUPT', `${reader.remaining} bytes follow their end`);
  return exemplars;
}

/** Whether these bytes are exemplars rather than a histogram. */
export function areExemplars(bytes: Uint8Array): boolean {
  return bytes[0] === exemplarsMark;
}

/** Number of exemplars in these bytes. */
export function encodedExemplarsCount(bytes: Uint8Array): number {
  return bytes[1] as number;
}
