// The documents of one node. They are saved together, so that a crash never leaves half of a change. Every change is on the disk before
// anyone can see it, and changes run one after another.
import { ByteReader, ByteWriter, hashText, mib, reportIfBug, TimbalaError } from '../base/index.ts';
import { defaultTenant } from '../model/index.ts';
import {
  type ClusterDocument,
  decodeDocuments,
  documentBytesMax,
  type DocumentChange,
  documentOf,
  encodeDocuments,
  isNewer,
} from './document.ts';
import { ruleSeriesNames, tenantOfName } from './names.ts';

const allBytesMax = 32 * mib;
/** A tenant other than `default` leaves this fraction of its own size free. */
const spareFraction = 1 / 8;

const bytesOf = (documents: readonly ClusterDocument[]): number =>
  documents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

/** Decides about a change when its turn has come. It may throw, and then nothing changes. */
export type DocumentsPlan = (documents: DocumentSet) => readonly DocumentChange[];

/** What this node's own files had, such as the hash of each section that it has published. No other node gets this. */
type SeenFiles = ReadonlyMap<string, string>;

export class DocumentSet {
  readonly #save: (bytes: Uint8Array) => Promise<void>;
  readonly #listeners: (() => void)[] = [];
  #documents: ReadonlyMap<string, ClusterDocument>;
  #seenFiles: SeenFiles;
  #hash: string | undefined;
  #changes: Promise<unknown> = Promise.resolve();

  /** `saved`: what `save` has got last. Throws DOCUMENTS_VERSION. */
  constructor(saved: Uint8Array | undefined, save: (bytes: Uint8Array) => Promise<void>) {
    const { documents = [], seenFiles = new Map() } = saved ? decodeFile(saved) : {};
    this.#save = save;
    this.#documents = new Map(documents.map((document) => [document.name, document]));
    this.#seenFiles = seenFiles;
  }

  /** Sorted by name, the removed ones included. */
  get all(): ClusterDocument[] {
    return [...this.#documents.values()];
  }

  /** Those that are not removed. */
  get present(): ClusterDocument[] {
    return this.all.filter(({ text }) => text !== '');
  }

  get isEmpty(): boolean {
    return this.#documents.size === 0;
  }

  get freeBytes(): number {
    return allBytesMax - bytesOf(this.all);
  }

  /** Equal on two nodes if they have the same documents. */
  get hash(): string {
    return (this.#hash ??= hashText(this.all.map(({ hash }) => hash).join('')));
  }

  get(name: string): ClusterDocument | undefined {
    return this.#documents.get(name);
  }

  seenFiles(section: string): string | undefined {
    return this.#seenFiles.get(section);
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Takes those of another node's documents that are newer. */
  merge(theirs: readonly ClusterDocument[]): Promise<void> {
    return this.#inTurn(async () => {
      const newer = theirs.filter((document) => isNewer(document, this.get(document.name)));
      if (newer.length > 0) await this.#store(newer, this.#seenFiles);
    });
  }

  /** Gives each document that differs its next version. Throws DOCUMENTS_TOO_LARGE, and the errors of the plan and of the disk. */
  change(plan: DocumentsPlan, seenFiles: SeenFiles = new Map()): Promise<void> {
    return this.#inTurn(async () => {
      const changed = plan(this).flatMap((change) => this.#nextVersion(change) ?? []);
      this.#demandRoom(changed);
      if (changed.length + seenFiles.size > 0) await this.#store(changed, new Map([...this.#seenFiles, ...seenFiles]));
    });
  }

  #nextVersion(change: DocumentChange): ClusterDocument | undefined {
    const last = this.get(change.name);
    const isSame = change.text === (last?.text ?? '') && (change.text === '' || change.isFromFile === last?.isFromFile);
    if (isSame) return undefined;
    const recordedNames = [...new Set([...(last?.recordedNames ?? []), ...change.recordedNames])].sort();
    return documentOf({ ...change, recordedNames }, (last?.version ?? 0) + 1);
  }

  #demandRoom(changed: readonly ClusterDocument[]): void {
    const refuse = (what: string): TimbalaError =>
      new TimbalaError('DOCUMENTS_TOO_LARGE', `${what}. Nothing was changed`);
    const large = changed.find(({ text }) => Buffer.byteLength(text) > documentBytesMax);
    if (large) throw refuse(`${large.name} has more than ${documentBytesMax / mib} MiB; split it`);
    const growthOf = (some: readonly ClusterDocument[]): number =>
      bytesOf(some) - bytesOf(some.flatMap(({ name }) => this.get(name) ?? []));
    const freeBytes = this.freeBytes - growthOf(changed);
    if (growthOf(changed) > 0 && freeBytes < 0)
      throw refuse(`the rules and limits together would have more than ${allBytesMax / mib} MiB; remove some`);
    for (const [tenant, own] of Map.groupBy(changed, ({ name }) => tenantOfName(name) ?? defaultTenant)) {
      if (tenant === defaultTenant || growthOf(own) <= 0) continue;
      const ownBytes = bytesOf(this.all.filter(({ name }) => tenantOfName(name) === tenant)) + growthOf(own);
      if (freeBytes < spareFraction * ownBytes)
        throw refuse(`the rules of the tenant ${tenant} would leave too little room for those of others; remove some`);
    }
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#changes.then(work);
    this.#changes = done.catch(reportIfBug);
    return done;
  }

  async #store(changed: readonly ClusterDocument[], seenFiles: SeenFiles): Promise<void> {
    const sorted = [...this.all, ...changed].sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
    const documents = new Map(sorted.map((document) => [document.name, document]));
    await this.#save(encodeFile(documents.values(), seenFiles));
    this.#documents = documents;
    this.#seenFiles = seenFiles;
    this.#hash = undefined;
    if (changed.length > 0) for (const listener of this.#listeners) listener();
  }
}

/** Rejects with DOCUMENTS_TOO_LARGE if even a node without other documents would. */
export const demandRoomFor = (documents: readonly DocumentChange[]): Promise<void> =>
  new DocumentSet(undefined, async () => undefined).change(() => documents);

function encodeFile(documents: Iterable<ClusterDocument>, seenFiles: SeenFiles): Uint8Array {
  const writer = new ByteWriter();
  const encoded = encodeDocuments(documents);
  writer.uvarint(encoded.length);
  writer.bytes(encoded);
  for (const text of [...seenFiles].flat()) writer.string(text);
  return writer.view();
}

function decodeFile(bytes: Uint8Array): { readonly documents: ClusterDocument[]; readonly seenFiles: SeenFiles } {
  const reader = new ByteReader(bytes);
  const documents = decodeDocuments(reader.bytes(reader.uvarint()));
  const seenFiles = new Map<string, string>();
  while (reader.remaining > 0) seenFiles.set(reader.string(), reader.string());
  return { documents, seenFiles };
}

/** The metrics that rules write or have written, from what a DocumentSet has saved. */
export const writtenNamesIn = (saved: Uint8Array): string[] => [
  ...Object.values(ruleSeriesNames),
  ...decodeFile(saved).documents.flatMap(({ recordedNames }) => recordedNames),
];
