// Fields of the cluster state that this version does not know (docs/formats/record.md). They belong to later versions, and this
// version passes them on. A merge must give the same result on every node, and the newest value of each field must win.
//
// Members whose `format` is below 2 know no fields and keep the longer text. So a merged text is padded with zeros until it is
// longer than those that it replaces. Those members take it over, and all have the same one.
import { ByteReader, ByteWriter, compareBytes, TimbalaError } from '../../base/index.ts';

export interface Extension {
  /** Incremented whenever the cluster sets the field. If two nodes set it at once, the greater text wins. */
  readonly version: number;
  readonly content: Uint8Array;
}

/** By the number of the field, which is above 0. */
export type Extensions = ReadonlyMap<number, Extension>;

/** Throws a DECODE_ error if the bytes are not fields. */
export function decodeExtensions(bytes: Uint8Array): Extensions {
  const reader = new ByteReader(bytes);
  const fields = new Map<number, Extension>();
  let last = 0;
  while (reader.remaining > 0) {
    const number = reader.uvarint();
    if (number === 0) break;
    if (number <= last) throw new TimbalaError('DECODE_ORDER', `field ${number} of the record after field ${last}`);
    last = number;
    fields.set(number, { version: reader.uvarint(), content: reader.bytes(reader.uvarint()) });
  }
  if (reader.bytes(reader.remaining).some((byte) => byte !== 0)) {
    throw new TimbalaError('DECODE_OVERLONG', 'bytes after the last field of the record');
  }
  return fields;
}

/** Padded with zeros to at least `bytesMin` bytes. */
export function encodeExtensions(fields: Extensions, bytesMin = 0): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  for (const [number, { version, content }] of [...fields].sort(([a], [b]) => a - b)) {
    writer.uvarint(number);
    writer.uvarint(version);
    writer.uvarint(content.length);
    writer.bytes(content);
  }
  const padded = new Uint8Array(Math.max(bytesMin, writer.view().length));
  padded.set(writer.view());
  return padded;
}

/** The newest value of each field, in either order of the arguments. */
export function mergeExtensions(a: Uint8Array, b: Uint8Array): Uint8Array {
  const order = compareBytes(a, b);
  if (order === 0) return a;
  const mine = tryDecodeExtensions(a);
  const theirs = tryDecodeExtensions(b);
  // Not even a later version can read it, but all nodes must still choose the same one.
  if (!mine || !theirs) return a.length !== b.length ? (a.length > b.length ? a : b) : order > 0 ? a : b;
  const merged = new Map(mine);
  for (const [number, field] of theirs) {
    const known = merged.get(number);
    if (!known || isNewer(field, known)) merged.set(number, field);
  }
  const text = encodeExtensions(merged);
  const lengthMin = (bytes: Uint8Array, fields: Extensions): number =>
    bytes.length + (compareBytes(encodeExtensions(fields), text) === 0 ? 0 : 1);
  return encodeExtensions(merged, Math.max(lengthMin(a, mine), lengthMin(b, theirs)));
}

/** Undefined if the bytes are not fields. */
export function tryDecodeExtensions(bytes: Uint8Array): Extensions | undefined {
  try {
    return decodeExtensions(bytes);
  } catch (error) {
    if (error instanceof TimbalaError && error.code.startsWith('DECODE_')) return undefined;
    throw error;
  }
}

function isNewer(a: Extension, b: Extension): boolean {
  return a.version !== b.version ? a.version > b.version : compareBytes(a.content, b.content) > 0;
}
