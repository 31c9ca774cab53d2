// A cluster document is a named YAML text that every node has on its disk (docs/formats/documents.md). Of two documents with one
// name, the higher version wins, then the greater hash. So all nodes come to the same result, in whatever order they hear of changes.
import { ByteReader, ByteWriter, hashBytes, mib, TimbalaError } from '../base/index.ts';

export const documentBytesMax = mib;
const formatVersion = 1;

export interface DocumentStamp {
  readonly name: string;
  readonly version: number;
  readonly hash: string;
}

export interface DocumentChange {
  readonly name: string;
  /** Empty: the document is removed. Its name and version stay, so that it does not come back from another node. */
  readonly text: string;
  /** True if it comes from the configuration file of a node. */
  readonly isFromFile: boolean;
  /** The metrics that its rules write. A stored document also has those of its earlier versions. */
  readonly recordedNames: readonly string[];
}

export interface ClusterDocument extends DocumentStamp, DocumentChange {
  /** Encoded. */
  readonly sizeBytes: number;
}

export const isNewer = (stamp: DocumentStamp, other: DocumentStamp | undefined): boolean =>
  !other || stamp.version > other.version || (stamp.version === other.version && stamp.hash > other.hash);

export function documentOf(
  { name, text, isFromFile, recordedNames }: DocumentChange,
  version: number,
): ClusterDocument {
  const fields = { name, text, isFromFile, recordedNames, version };
  const writer = new ByteWriter();
  write(writer, fields);
  return { ...fields, hash: hashBytes(writer.view()), sizeBytes: writer.length };
}

function write(writer: ByteWriter, document: DocumentChange & { readonly version: number }): void {
  writer.string(document.name);
  writer.uvarint(document.version);
  writer.u8(Number(document.isFromFile));
  writer.string(document.text);
  writer.uvarint(document.recordedNames.length);
  for (const name of document.recordedNames) writer.string(name);
}

export function encodeDocuments(documents: Iterable<ClusterDocument>): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(formatVersion);
  for (const document of documents) write(writer, document);
  return writer.copy();
}

/** Throws DOCUMENTS_VERSION, and the errors of decoding. */
export function decodeDocuments(bytes: Uint8Array): ClusterDocument[] {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== formatVersion) {
    const what = `the stored settings have format version ${found}, and this program reads ${formatVersion}`;
    throw new TimbalaError('DOCUMENTS_VERSION', `${what}. Use the release that wrote them, or a later one`);
  }
  const documents: ClusterDocument[] = [];
  while (reader.remaining > 0) {
    const name = reader.string();
    const version = reader.uvarint();
    const isFromFile = reader.u8() > 0;
    const text = reader.string();
    const recordedNames: string[] = [];
    for (let count = reader.uvarint(); count > 0; count--) recordedNames.push(reader.string());
    documents.push(documentOf({ name, text, isFromFile, recordedNames }, version));
  }
  return documents;
}
