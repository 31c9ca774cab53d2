// The content of a simulated machine's disk. It survives crashes, but not wipes.
import type { StateName } from '../../src/cluster/index.ts';
import type { Sample } from './data.ts';

export class ModelDisk {
  storeId: string;
  /** How many appends have ever been synced. */
  position = 0;
  readonly samples = new Map<string, Sample>();
  /** Cells of samples from clients in WAL files that still exist. */
  readonly logCells = new Set<number>();
  readonly states = new Map<StateName, Uint8Array>();
  /** Settled deletes: they hide only samples that were appended before them. */
  readonly settledDeletes = new Set<string>();
  /** How often each sample was appended. Only for the planted bug `digestsByXor`. */
  readonly appends = new Map<string, { readonly sample: Sample; count: number }>();
  /** What a DocumentSet has saved. */
  documents: Uint8Array | undefined;
  isFull = false;
  /** Its machine runs a release that refuses histograms from other nodes. */
  isOfOlderRelease = false;
  /** Expired samples stay after their rest, as they do in a part that also has newer ones. */
  keepsExpired = false;
  /** Start of the oldest window for which the limit in bytes has room. */
  sizeFloorMs = Number.NEGATIVE_INFINITY;
  syncMsMax = 10;
  /** Longest time that it takes to make a piece, or to check one. */
  pieceMsMax = 200;
  /** The pieces that it sends have a wrong bit. */
  damagesPieces = false;
  /** How long it takes to load each durable state. */
  loadMs = 0;

  constructor(storeId: string) {
    this.storeId = storeId;
  }

  /** A copy like a snapshot of the file system. */
  copy(): ModelDisk {
    const copy = new ModelDisk(this.storeId);
    copy.position = this.position;
    copy.documents = this.documents;
    for (const [key, sample] of this.samples) copy.samples.set(key, sample);
    for (const cell of this.logCells) copy.logCells.add(cell);
    for (const [name, bytes] of this.states) copy.states.set(name, bytes);
    for (const id of this.settledDeletes) copy.settledDeletes.add(id);
    return copy;
  }
}
