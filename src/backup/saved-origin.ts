// A backup as the origin of a restore or a comparison. Reading it writes nothing to its store.
import { present } from '../base/index.ts';
import { type Digest, liesIn, type HalfOpenRange } from '../model/index.ts';
import type { ObjectStore } from '../ports/index.ts';
import { missedDeletesOf } from './carried-day.ts';
import type { OpenSpan, SpanOrigin, OriginFacts, ReadablePiece, RememberedDelete, SpanTotals } from './contracts.ts';
import { type BackupList, daysOf, type SavedSpan } from './list.ts';
import { bytesOfPieces, PieceOpener, type SavedPiece } from './saved-piece.ts';
import { addTotals, noTotals } from './spans.ts';

export class SavedOrigin implements SpanOrigin {
  readonly place: string;
  readonly list: BackupList;
  /** An earlier backup with days that this one lacks, because retention was shortened. */
  readonly fullerName: string | undefined;
  readonly #opener: PieceOpener;
  readonly #days: readonly SavedSpan[];
  readonly #laterDeletes: readonly RememberedDelete[];

  constructor(
    objects: ObjectStore,
    list: BackupList,
    laterDeletes: readonly RememberedDelete[] = [],
    fullerName?: string,
  ) {
    this.place = `backup ${list.name} in ${objects.place}`;
    this.list = list;
    this.fullerName = fullerName;
    this.#opener = new PieceOpener(objects);
    this.#days = daysOf(list.spans);
    this.#laterDeletes = laterDeletes;
  }

  async facts(): Promise<OriginFacts> {
    const { origin: id, beganMs: nowMs, retainedFromMs, deletes, heardDeletes = [], areDeletesSettled } = this.list;
    const windows = this.#days.map(({ startMs, endMs, pieces }) => ({
      startMs,
      endMs,
      sizeBytes: bytesOfPieces(pieces),
    }));
    const others = { heardDeletes, laterDeletes: this.#laterDeletes, missedDeletes: missedDeletesOf(this.list) };
    return { id, nowMs, retainedFromMs, windows, unreadable: [], deletes, ...others, areDeletesSettled };
  }

  async totalOf(span: HalfOpenRange, of: keyof SpanTotals): Promise<Digest | undefined> {
    const inside = this.#days.filter((day) => liesIn(day, span)).map(({ totals }) => totals);
    return inside.reduce(addTotals, noTotals)?.[of];
  }

  async open({ startMs }: HalfOpenRange): Promise<OpenSpan> {
    const day = this.#days.find((each) => each.startMs === startMs);
    const pieces: ReadablePiece[] = [];
    for (const piece of day?.pieces ?? []) pieces.push(await this.#opener.open(piece));
    const totals = day ? day.totals : noTotals;
    return { pieces, totals, warnings: [], release: () => Promise.resolve() };
  }

  metadata(): Promise<Uint8Array> {
    return this.#contentOf(present(this.list.metadata, 'the metadata of a finished backup'));
  }

  async documents(): Promise<Uint8Array> {
    return this.list.documents ? this.#contentOf(this.list.documents) : new Uint8Array();
  }

  async #contentOf(saved: SavedPiece): Promise<Uint8Array> {
    const piece = await this.#opener.open(saved);
    return piece.read({ file: 0, offset: 0, sizeBytes: piece.fileSizes[0] ?? 0 });
  }
}
