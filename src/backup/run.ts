// One run of a backup: saves the spans whose totals differ from those that the store has, and keeps the others.
//
// A run never replaces or removes what another has written, so several may run at once, also beside a prune. It first writes an unfinished
// list with all pieces that it may keep, and makes sure that no backup was completed meanwhile. Every later prune sees that list, and an
// earlier one spares the pieces that the newest complete list names or that are not outlived by it. The run keeps no others.
import { dayMs, errorMessage, hasCode, minuteMs, TimbalaError } from '../base/index.ts';
import type { PieceWindow, StoredWindow } from '../model/index.ts';
import type { Clock, ObjectStore, Random } from '../ports/index.ts';
import type { SpanOrigin, OriginFacts, ReadablePiece } from './contracts.ts';
import {
  type BackupList,
  backupName,
  findLists,
  type FoundList,
  piecesOf,
  readList,
  type SavedSpan,
  writeList,
} from './list.ts';
import { isOutlived } from './prune.ts';
import { Inventory, type SavedPiece, savePiece } from './saved-piece.ts';
import { addDigests, areEqualDigests, lengthOf, liesIn, noSamples, savedSpansOver, spanName } from './spans.ts';
import { withSpan } from './with-span.ts';

/** An interrupted run loses the work of this time. */
const checkpointIntervalMs = 2 * minuteMs;
const ownerKey = 'owner';

export interface BackupProgress {
  /** From 0 to 1, by the sizes of the windows. */
  readonly share: number;
  /** Of the spans that were saved, as far as they have totals. */
  readonly samplesCount: number;
  readonly writtenBytes: number;
  /** The name of the span that is being looked at. */
  readonly span: string;
}

export interface BackupOptions {
  readonly origin: SpanOrigin;
  readonly objects: ObjectStore;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly random: Pick<Random, 'fill'>;
  /** Go on if samples may be missing. */
  readonly isPartial?: boolean;
  /** Go on if the store has the backups of another cluster. */
  readonly takesOver?: boolean;
  /** Ends the run after the present object. */
  readonly signal?: AbortSignal;
  /** Gets the name of the backup before anything is written. */
  readonly onNamed?: (name: string) => void;
  readonly onProgress?: (progress: BackupProgress) => void;
  /** Gets what is wrong with earlier backups. It does not hinder this one. */
  readonly warn: (text: string) => void;
}

export interface BackupResult {
  readonly list: BackupList;
  /** The spans that this run has written. */
  readonly saved: readonly SavedSpan[];
  readonly writtenBytes: number;
}

/** Throws BACKUP_OTHER_OWNER, BACKUP_INCOMPLETE, BACKUP_VERSION, BACKUP_DAMAGED, and the errors of the origin and the store. */
export async function runBackup(options: BackupOptions): Promise<BackupResult> {
  const facts = await options.origin.facts();
  return new BackupRun(options, facts).run();
}

/** What a run continues. */
interface Bases {
  /** The newest complete list. */
  readonly complete: (FoundList & Pick<BackupList, 'spans'>) | undefined;
  /** Of the two newest lists after it: one of them may be that of a run which has only just begun. */
  readonly later: readonly SavedSpan[];
}

class BackupRun {
  readonly #options: BackupOptions;
  readonly #facts: OriginFacts;
  readonly #name: string;
  /** Spans of earlier runs that this one may still keep, those of newer lists first. */
  #earlier: SavedSpan[] = [];
  readonly #spans: SavedSpan[] = [];
  readonly #saved: SavedSpan[] = [];
  readonly #warnings = new Set<string>();
  /** The names of lists that are damaged or gone. */
  readonly #unreadable = new Set<string>();
  /** The starts of the spans that need no further look. Several windows may lie in one day. */
  readonly #done = new Set<number>();
  #progress: BackupProgress = { share: 0, samplesCount: 0, writtenBytes: 0, span: '' };
  #checkpointDueMs = 0;

  constructor(options: BackupOptions, facts: OriginFacts) {
    this.#options = options;
    this.#facts = facts;
    this.#name = backupName(facts.nowMs, this.#randomId(4));
  }

  async run(): Promise<BackupResult> {
    const { origin, objects } = this.#options;
    this.#options.onNamed?.(this.#name);
    await this.#begin();
    const windows = this.#facts.windows.toSorted((a, b) => b.startMs - a.startMs);
    const totalBytes = windows.reduce((sum, window) => sum + weightOf(window), 0);
    try {
      for (const window of windows) await this.#window(window, weightOf(window) / totalBytes);
    } catch (error) {
      // The first error says more.
      await this.#checkpoint().catch(() => undefined);
      throw error;
    }
    const metadata = await this.#savePiece('metadata', pieceOf(await origin.metadata()));
    const texts = await origin.documents();
    const documents = texts.length > 0 && { documents: await this.#savePiece('documents', pieceOf(texts)) };
    const state = this.#warnings.size > 0 ? 'partial' : 'complete';
    const list: BackupList = { ...this.#list(state, this.#spans), metadata, ...documents };
    const inventory = await Inventory.take(objects);
    const [fault] = piecesOf(list).flatMap((piece) => inventory.faultsOf(piece));
    if (fault) throw fault;
    await writeList(objects, list);
    return { list, saved: this.#saved, writtenBytes: this.#progress.writtenBytes };
  }

  async #begin(): Promise<void> {
    const { objects, warn } = this.#options;
    let bases = await this.#readBases();
    await this.#own();
    for (let before: Bases | undefined; !before || before.complete?.name !== bases.complete?.name;) {
      // Lists that continue each other share most of their spans.
      const spans = [...bases.later, ...(bases.complete?.spans ?? [])];
      this.#earlier = [...new Map(spans.map((span) => [pathOf(span), span])).values()];
      await this.#checkpoint();
      [before, bases] = [bases, await this.#readBases()];
    }
    const { complete } = bases;
    const named = new Set(complete?.spans.map(pathOf));
    const inventory = await Inventory.take(objects);
    const isAtRisk = (piece: SavedPiece): boolean =>
      complete !== undefined && inventory.foundOf(piece).some((object) => isOutlived(object, complete));
    this.#earlier = this.#earlier.filter((span) => {
      if (!named.has(pathOf(span)) && span.pieces.some(isAtRisk)) return false;
      const [fault] = span.pieces.flatMap((piece) => inventory.faultsOf(piece));
      if (fault) warn(errorMessage(fault));
      return !fault;
    });
  }

  /** Begins again without a list that cannot be read. If a prune has removed it, there is a newer one. */
  async #readBases(): Promise<Bases> {
    const { objects, warn } = this.#options;
    const later: BackupList[] = [];
    const laterSpans = (): SavedSpan[] => later.flatMap(({ spans }) => spans);
    for (const found of await findLists(objects)) {
      if (found.name === this.#name || this.#unreadable.has(found.name)) continue;
      const list = await readList(objects, found.name).catch((error: unknown) => {
        if (!hasCode(error, 'BACKUP_DAMAGED')) throw error;
        warn(errorMessage(error));
      });
      if (!list) {
        this.#unreadable.add(found.name);
        return this.#readBases();
      }
      if (list.state === 'complete') return { complete: { ...found, spans: list.spans }, later: laterSpans() };
      if (later.length < 2) later.push(list);
    }
    return { complete: undefined, later: laterSpans() };
  }

  /** An empty cluster at the address of a lost one must not push its backups out. */
  async #own(): Promise<void> {
    const { objects, takesOver } = this.#options;
    const { id } = this.#facts;
    const bytes = await objects.get(ownerKey).catch((error: unknown) => {
      if (!hasCode(error, 'OBJECT_NOT_FOUND')) throw error;
    });
    const owner = bytes && Buffer.from(bytes.subarray(0, 64)).toString('latin1').trim();
    if (owner === id) return;
    if (owner !== undefined && !takesOver) {
      throw new TimbalaError(
        'BACKUP_OTHER_OWNER',
        `${objects.place}/${ownerKey} says that these are the backups of cluster ${JSON.stringify(owner)}, and this is ${id}. Choose ` +
          'another place. If this cluster replaces that one, restore it first, and then run `timbala backup --take-over` once',
      );
    }
    await objects.put(ownerKey, Buffer.from(`${id}\n`));
  }

  /** `share`: of the whole work. */
  async #window(window: PieceWindow, share: number): Promise<void> {
    const { nowMs, retainedFromMs } = this.#facts;
    const spans = savedSpansOver(window, nowMs).filter(
      ({ startMs, endMs }) => endMs > retainedFromMs && !this.#done.has(startMs),
    );
    const shareBefore = this.#progress.share;
    const isKept = spans.length > 1 && (await this.#keepsWhole(window));
    for (const [i, span] of isKept ? [] : spans.entries()) {
      this.#report({ share: shareBefore + (share * i) / spans.length, span: spanName(span) });
      const found = (await this.#equalEarlier(span)) ?? (await this.#save(span));
      if (found.pieces.length > 0) this.#spans.push(found);
      this.#done.add(span.startMs);
      this.#earlier = this.#earlier.filter((other) => !liesIn(other, span));
      if (this.#options.clock.monotonicMs() >= this.#checkpointDueMs) await this.#checkpoint();
    }
    this.#report({ share: shareBefore + share, span: spanName(window) });
  }

  /** The origin has the total of a whole window in its indexes, and must read samples for that of a day in it. */
  async #keepsWhole(window: PieceWindow): Promise<boolean> {
    // Owners remove expired samples at different times.
    if (window.startMs < this.#facts.retainedFromMs) return false;
    const inside = this.#earlier.filter((span) => liesIn(span, window));
    const days = [...Map.groupBy(inside, ({ startMs }) => startMs).values()].map(([newest]) => newest as SavedSpan);
    // Without saved days, this finds an empty window. One late sample in a head adds all those up to today.
    if (!days.every((day) => day.totals && lengthOf(day) === dayMs)) return false;
    const saved = days.reduce((sum, { totals }) => addDigests(sum, totals?.all ?? noSamples), noSamples);
    const total = await this.#options.origin.totalOf(window, 'all');
    if (!total || !areEqualDigests(total, saved)) return false;
    this.#spans.push(...days);
    this.#earlier = this.#earlier.filter((span) => !liesIn(span, window));
    return true;
  }

  async #equalEarlier(span: PieceWindow): Promise<SavedSpan | undefined> {
    const same = this.#earlier.filter((other) => other.totals && liesIn(other, span) && liesIn(span, other));
    // A day that is expiring would differ in every run.
    if (same.length === 0 || span.startMs < this.#facts.retainedFromMs) return same[0];
    const total = await this.#options.origin.totalOf(span, 'all');
    return total && same.find(({ totals }) => totals && areEqualDigests(totals.all, total));
  }

  #save(span: PieceWindow): Promise<SavedSpan> {
    return withSpan(this.#options.origin, span, async (open) => {
      this.#admit(span, open.warnings);
      const pieces: SavedPiece[] = [];
      for (const piece of open.pieces) pieces.push(await this.#savePiece(spanName(span), piece));
      const saved = { startMs: span.startMs, endMs: span.endMs, totals: open.totals, pieces };
      if (pieces.length > 0) this.#saved.push(saved);
      this.#report({ samplesCount: this.#progress.samplesCount + (open.totals?.all.samplesCount ?? 0) });
      return saved;
    });
  }

  #admit(span: PieceWindow, warnings: readonly string[]): void {
    if (warnings.length > 0 && !this.#options.isPartial) {
      const remedy = 'Bring the nodes back and run it again, or save what there is with --partial';
      throw new TimbalaError(
        'BACKUP_INCOMPLETE',
        `samples of ${spanName(span)} may be missing: ${warnings.join('; ')}. ${remedy}`,
      );
    }
    for (const warning of warnings) this.#warnings.add(warning);
  }

  #savePiece(folder: string, piece: ReadablePiece): Promise<SavedPiece> {
    return savePiece(this.#options.objects, `pieces/${folder}/${this.#randomId(16)}`, piece, (count) =>
      this.#report({ writtenBytes: this.#progress.writtenBytes + count }),
    );
  }

  #report(change: Partial<BackupProgress>): void {
    this.#options.signal?.throwIfAborted();
    this.#progress = { ...this.#progress, ...change };
    this.#options.onProgress?.(this.#progress);
  }

  async #checkpoint(): Promise<void> {
    const { objects, clock } = this.#options;
    await writeList(objects, this.#list('unfinished', [...this.#spans, ...this.#earlier]));
    this.#checkpointDueMs = clock.monotonicMs() + checkpointIntervalMs;
  }

  #list(state: BackupList['state'], spans: readonly SavedSpan[]): BackupList {
    const { id: origin, nowMs: beganMs, retainedFromMs, deletes, areDeletesSettled } = this.#facts;
    const facts = { origin, beganMs, retainedFromMs, deletes, areDeletesSettled };
    const sorted = spans.toSorted((a, b) => b.startMs - a.startMs);
    return { name: this.#name, state, ...facts, warnings: [...this.#warnings], metadata: undefined, spans: sorted };
  }

  #randomId(bytesCount: number): string {
    const bytes = Buffer.alloc(bytesCount);
    this.#options.random.fill(bytes);
    return bytes.toString('hex');
  }
}

/** Tells spans apart, because no two share a piece. */
const pathOf = ({ pieces }: SavedSpan): string | undefined => pieces[0]?.path;

/** Windows with samples in heads only may have no size. */
const weightOf = ({ sizeBytes }: StoredWindow): number => sizeBytes + 1;

function pieceOf(bytes: Uint8Array): ReadablePiece {
  return { fileSizes: [bytes.length], read: async ({ offset, sizeBytes }) => bytes.slice(offset, offset + sizeBytes) };
}
