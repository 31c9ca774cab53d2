// One run of a backup: saves the spans whose totals differ from those that the store has, and keeps the others.
//
// A run never replaces or removes what another has written, so several may run at once, also beside a prune. It first writes an unfinished
// list with all pieces that it may keep, and makes sure that no backup was completed meanwhile. Every later prune sees that list. An
// earlier prune spares two kinds of pieces: those that the newest complete list names, and those that are too young (`isOutlived`). So the
// run keeps only pieces of these kinds.
import { dayMs, errorMessage, hasCode, minuteMs, reportIfBug, TimbalaError } from '../base/index.ts';
import { liesIn, type HalfOpenRange, type StoredWindow } from '../model/index.ts';
import { type Clock, type ObjectStore, type Random, randomHex } from '../ports/index.ts';
import { carriedDay } from './carried-day.ts';
import type { OpenSpan, OriginFacts, ReadablePiece, RunningOrigin } from './contracts.ts';
import { comparedBackups, newlyHeld, stillHeld } from './held-backups.ts';
import {
  fullerBackup,
  unreadableNewer,
  type History,
  type KnownList,
  newestComplete,
  orderAfter,
  readHistory,
} from './history.ts';
import { type BackupList, backupName, type HeldBackup, piecesOf, readList, type SavedSpan, writeList } from './list.ts';
import { Ownership } from './ownership.ts';
import { isOutlived } from './prune.ts';
import { Inventory, type SavedPiece, savePiece } from './saved-piece.ts';
import {
  addDigests,
  areEqualDigests,
  daysText,
  lengthOf,
  noSamples,
  overlapMs,
  savedSpansOver,
  spanName,
  spansOver,
} from './spans.ts';
import { withSpan } from './with-span.ts';

/** An interrupted run loses the work of this time. */
const checkpointIntervalMs = 2 * minuteMs;

export interface BackupProgress {
  /** From 0 to 1, by the sizes of the windows. */
  readonly share: number;
  /** The samples of the spans that were saved, as far as they have totals. */
  readonly samplesCount: number;
  readonly writtenBytes: number;
  /** The name of the span that is being looked at. */
  readonly span: string;
}

export interface BackupOptions {
  readonly origin: RunningOrigin;
  readonly objects: ObjectStore;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly random: Pick<Random, 'fill'>;
  /** Go on if samples may be missing. */
  readonly isPartial?: boolean;
  /** Go on if the store has the backups of another cluster or copy, or has lost those of this one. */
  readonly takesOver?: boolean;
  /** Ends the run after the present object. */
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: BackupProgress) => void;
  /** Gets what is wrong with earlier backups. It does not hinder this one. */
  readonly warn: (text: string) => void;
}

export interface BackupResult {
  readonly list: BackupList;
  /** The spans that this run has written. */
  readonly saved: readonly SavedSpan[];
  readonly writtenBytes: number;
  /** The backup before, if it has days that this one lacks because retention was shortened. */
  readonly fullerName: string | undefined;
}

/** Throws BACKUP_OTHER_OWNER, BACKUP_PLACE_LOST, BACKUP_INCOMPLETE, BACKUP_VERSION, BACKUP_DAMAGED, and the errors of both ends. */
export async function runBackup(options: BackupOptions): Promise<BackupResult> {
  const facts = await options.origin.facts();
  return new BackupRun(options, facts).run();
}

/** What a run continues. */
interface Bases {
  readonly history: History;
  /** The newest complete list. */
  readonly complete: (KnownList & BackupList) | undefined;
  /** The spans of the two newest lists after it. Two, because one may be of a run that has only just begun. */
  readonly later: readonly SavedSpan[];
}

class BackupRun {
  readonly #options: BackupOptions;
  readonly #facts: OriginFacts;
  /** The names under which this run has written its list. Only a bucket that replaces no object makes it need more than one. */
  readonly #names: string[] = [];
  #order: Pick<BackupList, 'number' | 'follows' | 'runsCount'> = {};
  /** The newest complete backup, without the spans that are damaged. */
  #before: BackupList | undefined;
  /** Spans of earlier runs that this one may still keep, those of newer lists first. */
  #earlier: SavedSpan[] = [];
  readonly #spans: SavedSpan[] = [];
  readonly #saved: SavedSpan[] = [];
  readonly #warnings = new Set<string>();
  readonly #carried: HalfOpenRange[] = [];
  /** The starts of the spans that need no further look. Several windows may lie in one day. */
  readonly #done = new Set<number>();
  #progress: BackupProgress = { share: 0, samplesCount: 0, writtenBytes: 0, span: '' };
  #checkpointDueMs = 0;

  constructor(options: BackupOptions, facts: OriginFacts) {
    this.#options = options;
    this.#facts = facts;
  }

  async run(): Promise<BackupResult> {
    const { origin, objects } = this.#options;
    const bases = await this.#begin();
    const windows = this.#facts.windows.toSorted((a, b) => b.startMs - a.startMs);
    const totalBytes = windows.reduce((sum, window) => sum + weightOf(window), 0);
    try {
      for (const window of windows) await this.#window(window, weightOf(window) / totalBytes);
    } catch (error) {
      // The first error says more.
      await this.#checkpoint().catch(reportIfBug);
      throw error;
    }
    const metadata = await this.#savePiece('metadata', pieceOf(await origin.metadata()));
    const texts = await origin.documents();
    const documents = texts.length > 0 && { documents: await this.#savePiece('documents', pieceOf(texts)) };
    const isWhole = this.#warnings.size === 0;
    const held = isWhole ? await this.#held(bases) : [];
    if (this.#carried.length > 0) {
      const what = `${origin.place} can't read all samples of ${daysText(this.#carried)}`;
      this.#warnings.add(
        `${what}. These days are carried over from the previous backup, so samples written to them since then may be missing`,
      );
    }
    const spans = this.#list(isWhole ? 'complete' : 'partial', this.#spans);
    const list = { ...spans, metadata, ...documents, ...(held.length > 0 && { held }) };
    const inventory = await Inventory.take(objects);
    const [fault] = inventory.faultsOfAll(piecesOf(list));
    if (fault) throw fault;
    const written = await this.#write(list);
    const fullerName = bases.complete && fullerBackup(written, [bases.complete]);
    return { list: written, saved: this.#saved, writtenBytes: this.#progress.writtenBytes, fullerName };
  }

  async #begin(): Promise<Bases> {
    const { objects, origin, takesOver = false, warn } = this.#options;
    let bases = await this.#readBases();
    for (const { error } of unreadableNewer(bases.history)) warn(errorMessage(error));
    const ownership = new Ownership(objects, origin, this.#facts.id);
    const runsCount = await ownership.claim(bases.history, takesOver);
    this.#order = { ...orderAfter(bases.history, this.#facts.nowMs), ...(runsCount !== undefined && { runsCount }) };
    for (let before: Bases | undefined; !before || before.complete?.name !== bases.complete?.name;) {
      // Lists that continue each other share most of their spans.
      const spans = [...bases.later, ...(bases.complete?.spans ?? [])];
      this.#earlier = [...new Map(spans.map((span) => [pathsOf(span), span])).values()];
      await this.#checkpoint();
      [before, bases] = [bases, await this.#readBases(bases.history)];
    }
    await ownership.note();
    const { complete } = bases;
    const named = new Set(complete?.spans.map(pathsOf));
    const inventory = await Inventory.take(objects);
    const isAtRisk = (piece: SavedPiece): boolean =>
      complete !== undefined && inventory.foundOf(piece).some((object) => isOutlived(object, complete));
    this.#earlier = this.#earlier.filter((span) => {
      if (!named.has(pathsOf(span)) && span.pieces.some(isAtRisk)) return false;
      const [fault] = inventory.faultsOfAll(span.pieces);
      if (fault) warn(errorMessage(fault));
      return !fault;
    });
    const sound = new Set(this.#earlier.map(pathsOf));
    this.#before = complete && { ...complete, spans: complete.spans.filter((span) => sound.has(pathsOf(span))) };
    return bases;
  }

  /** Does without a damaged list. */
  async #readBases(known?: History): Promise<Bases> {
    const { objects } = this.#options;
    const history = await readHistory(objects, known);
    const newer = unreadableNewer(history).find(({ error }) => hasCode(error, 'BACKUP_VERSION'));
    if (newer) throw newer.error;
    const newest = newestComplete(history);
    const others = history.lists.filter(({ name }) => !this.#names.includes(name));
    const later: SavedSpan[] = [];
    for (const { name } of others.slice(0, newest ? Math.min(2, others.indexOf(newest)) : 2)) {
      const list = await readList(objects, name);
      // The backup has been finished meanwhile, so a prune may rely on it.
      if (list?.state === 'complete') return this.#readBases();
      later.push(...(list?.spans ?? []));
    }
    const complete = newest && (await readList(objects, newest.name));
    // If a prune has removed it, there is a newer one.
    if (newest && !complete) return this.#readBases();
    return { history, complete: complete && { ...(newest as KnownList), ...complete }, later };
  }

  /** The backups that the new list holds. */
  async #held({ history, complete }: Bases): Promise<HeldBackup[]> {
    const { objects, origin } = this.#options;
    const held = await stillHeld(objects, history, this.#spans, this.#facts);
    const compared = await comparedBackups(objects, history, complete, this.#facts);
    if (newlyHeld(compared, this.#spans, this.#facts).length === 0) return held;
    // A delete or retention may have come during the run.
    const all = [...held, ...newlyHeld(compared, this.#spans, await origin.facts())];
    const byName = Map.groupBy(all, ({ name }) => name);
    return Array.from(byName, ([name, holds]) => ({ name, days: holds.flatMap(({ days }) => days) }));
  }

  /** `share`: of the whole work. */
  async #window(window: HalfOpenRange, share: number): Promise<void> {
    const { nowMs, retainedFromMs } = this.#facts;
    // Today is one span too if some of it can't be read.
    const spans = spansOver(window, dayMs)
      .flatMap((day) =>
        this.#isUnreadable(day) ? day : savedSpansOver(lengthOf(window) < dayMs ? window : day, nowMs),
      )
      .filter((span) => span.endMs > retainedFromMs && !this.#done.has(span.startMs));
    const shareBefore = this.#progress.share;
    const isKept = spans.length > 1 && (await this.#keepsWhole(window));
    for (const [i, span] of isKept ? [] : spans.entries()) {
      this.#report({ share: shareBefore + (share * i) / spans.length, span: spanName(span) });
      const found =
        this.#before && this.#isUnreadable(span)
          ? await this.#carry(span, this.#before)
          : ((await this.#equalEarlier(span)) ?? (await this.#save(span)));
      if (found.pieces.length > 0) this.#spans.push(found);
      this.#done.add(span.startMs);
      this.#earlier = this.#earlier.filter((other) => !liesIn(other, span));
      if (this.#options.clock.monotonicMs() >= this.#checkpointDueMs) await this.#checkpoint();
    }
    this.#report({ share: shareBefore + share, span: spanName(window) });
  }

  /** The origin has the total of a whole window in its indexes, and must read samples for that of a day in it. */
  async #keepsWhole(window: HalfOpenRange): Promise<boolean> {
    // Owners remove expired samples at different times.
    if (window.startMs < this.#facts.retainedFromMs) return false;
    const inside = this.#earlier.filter((span) => liesIn(span, window));
    const days = [...Map.groupBy(inside, ({ startMs }) => startMs).values()].map(([newest]) => newest as SavedSpan);
    // Without saved days, this finds an empty window. One late sample in a head adds all those up to today.
    if (!days.every((day) => day.totals && lengthOf(day) === dayMs)) return false;
    const saved = days.reduce((sum, { totals }) => addDigests(sum, totals?.all ?? noSamples), noSamples);
    const total = await this.#options.origin.totalOf(window, 'all');
    if (!total || !areEqualDigests(total, saved)) return false;
    this.#spans.push(...days.map(withoutCarried));
    this.#earlier = this.#earlier.filter((span) => !liesIn(span, window));
    return true;
  }

  async #equalEarlier(span: HalfOpenRange): Promise<SavedSpan | undefined> {
    const same = this.#earlier.filter((other) => other.totals && liesIn(other, span) && liesIn(span, other));
    if (same.length === 0) return undefined;
    const total = await this.#options.origin.totalOf(span, 'all');
    const equal = total && same.find(({ totals }) => totals && areEqualDigests(totals.all, total));
    return equal && withoutCarried(equal);
  }

  #isUnreadable(span: HalfOpenRange): boolean {
    return this.#facts.unreadable.some((window) => overlapMs(window, span) > 0);
  }

  async #carry(day: HalfOpenRange, before: BackupList): Promise<SavedSpan> {
    const carried = await withSpan(this.#options.origin, day, (rest) =>
      carriedDay(day, before, this.#facts, rest, async () => (await this.#saveOpen(day, rest)).pieces),
    );
    this.#carried.push(carried);
    return carried;
  }

  #save(span: HalfOpenRange): Promise<SavedSpan> {
    return withSpan(this.#options.origin, span, (open) => {
      this.#admit(span, open.warnings);
      return this.#saveOpen(span, open);
    });
  }

  async #saveOpen(span: HalfOpenRange, open: OpenSpan): Promise<SavedSpan> {
    const pieces: SavedPiece[] = [];
    for (const piece of open.pieces) pieces.push(await this.#savePiece(spanName(span), piece));
    const saved = { startMs: span.startMs, endMs: span.endMs, totals: open.totals, pieces };
    if (pieces.length > 0) this.#saved.push(saved);
    this.#report({ samplesCount: this.#progress.samplesCount + (open.totals?.all.samplesCount ?? 0) });
    return saved;
  }

  #admit(span: HalfOpenRange, warnings: readonly string[]): void {
    if (warnings.length > 0 && !this.#options.isPartial) {
      const remedy =
        'Bring the nodes or the bucket back and run it again, or add --partial to back up the available samples';
      throw new TimbalaError(
        'BACKUP_INCOMPLETE',
        `samples of ${spanName(span)} may be missing: ${warnings.join('; ')}. ${remedy}`,
      );
    }
    for (const warning of warnings) this.#warnings.add(warning);
  }

  #savePiece(folder: string, piece: ReadablePiece): Promise<SavedPiece> {
    return savePiece(this.#options.objects, `pieces/${folder}/${randomHex(this.#options.random, 16)}`, piece, (count) =>
      this.#report({ writtenBytes: this.#progress.writtenBytes + count }),
    );
  }

  #report(change: Partial<BackupProgress>): void {
    this.#options.signal?.throwIfAborted();
    this.#progress = { ...this.#progress, ...change };
    this.#options.onProgress?.(this.#progress);
  }

  async #checkpoint(): Promise<void> {
    await this.#write(this.#list('unfinished', [...this.#spans, ...this.#earlier]));
    this.#checkpointDueMs = this.#options.clock.monotonicMs() + checkpointIntervalMs;
  }

  /** Replaces the list of this run. If the bucket forbids that, the list gets a new name, and the old one stays as unfinished. */
  async #write(unnamed: Omit<BackupList, 'name'>): Promise<BackupList> {
    const writeAs = async (name: string): Promise<BackupList> => {
      const list = { name, ...unnamed };
      await writeList(this.#options.objects, list);
      return list;
    };
    const [first, second] = this.#names;
    try {
      if (first !== undefined && second === undefined) return await writeAs(first);
    } catch (error) {
      if (!hasCode(error, 'OBJECTS_DENIED')) throw error;
    }
    const name = backupName(this.#facts.nowMs, randomHex(this.#options.random, 4));
    this.#names.push(name);
    return writeAs(name);
  }

  #list(state: BackupList['state'], spans: readonly SavedSpan[]): Omit<BackupList, 'name'> {
    const { id: origin, nowMs: beganMs, retainedFromMs, deletes, heardDeletes = [], areDeletesSettled } = this.#facts;
    const facts = { origin, beganMs, ...this.#order, retainedFromMs, deletes, heardDeletes, areDeletesSettled };
    const sorted = spans.toSorted((a, b) => b.startMs - a.startMs);
    return { state, ...facts, warnings: [...this.#warnings], metadata: undefined, spans: sorted };
  }
}

/** Tells spans apart. */
const pathsOf = ({ pieces }: SavedSpan): string => pieces.map(({ path }) => path).join();

/** For a span whose total is the origin's again. */
const withoutCarried = ({ startMs, endMs, totals, pieces }: SavedSpan): SavedSpan => ({
  startMs,
  endMs,
  totals,
  pieces,
});

/** Windows with samples in heads only may have no size. */
const weightOf = ({ sizeBytes }: StoredWindow): number => sizeBytes + 1;

function pieceOf(bytes: Uint8Array): ReadablePiece {
  return { fileSizes: [bytes.length], read: async ({ offset, sizeBytes }) => bytes.slice(offset, offset + sizeBytes) };
}
