// A rewrite whose result is not what went in, and the steps that follow: the same once more, then the failing series written plainly,
// and for a flush at last without them.
import { errorMessage, failTestUnlessPlanted, isBug, reportIfBug, TimbalaError } from '../../base/index.ts';
import { decodeLabels } from '../../model/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import type { Part } from './part.ts';

/** Plain data, which may cross threads. */
export interface MismatchFacts {
  /** `writer`: a part is not what its writer was given. `source`: the writer was not given what the inputs hold. */
  readonly side: 'writer' | 'source';
  readonly reason: string;
  /** Of the series that are concerned. Empty if they are not known. */
  readonly partitions: readonly number[];
}

export class Mismatch extends TimbalaError {
  readonly facts: MismatchFacts;

  constructor(side: MismatchFacts['side'], reason: string, partitions: readonly number[] = []) {
    super('REWRITE_MISMATCH', `${reason}; nothing of it was stored. See docs/operating/integrity.md`);
    this.facts = { side, reason, partitions };
  }
}

/** The series with which an exception has come. `partitions` may also have that of the series before it. */
export interface Suspect {
  readonly labelBytes: Uint8Array;
  readonly partitions: readonly number[];
}

/** A Mismatch for an exception that the samples may have caused. Any other error as it is. */
export function asMismatch(error: unknown, suspect: Suspect | undefined): unknown {
  const code = error instanceof TimbalaError ? error.code : undefined;
  const isOfSamples =
    isBug(error) ||
    (code ? /^(?:DECODE|PAGE|LABELS|HISTOGRAM|HEAD_FRAME)_/.test(code) : !/alloc|memory/i.test(errorMessage(error)));
  if (!isOfSamples) return error;
  reportIfBug(error);
  const what = suspect ? nameOf(suspect.labelBytes) : 'a data file';
  return new Mismatch('writer', `writing ${what} has failed (${errorMessage(error)})`, suspect?.partitions);
}

export function nameOf(labelBytes: Uint8Array): string {
  try {
    return decodeLabels(labelBytes).toString();
  } catch (error) {
    reportIfBug(error);
    return 'a series with damaged labels';
  }
}

const namedMax = 3;

/** The end of a sentence that names some series. A partition may have right ones beside the wrong ones. */
export function namesText(names: readonly string[]): string {
  const some = [...new Set(names)];
  return some.length === 0
    ? ''
    : `, among them ${some.slice(0, namedMax).join(' or ')}${some.length > namedMax ? ' or others' : ''}`;
}

export function namesIn(parts: readonly Part[], partitions: readonly number[]): string {
  const some = Uint32Array.from(new Set(partitions.slice(0, namedMax + 1))).sort();
  return namesText(
    parts.flatMap((part) =>
      Array.from(part.positionsIn(some).subarray(0, namedMax + 1), (position) => part.labels(position).toString()),
    ),
  );
}

/** How one attempt writes. Plain data. */
export interface RewriteTerms {
  /** It takes fresh kernels. */
  readonly isRepeated: boolean;
  /** The partitions whose series are written plainly (PartOptions.isPlain). */
  readonly plain: readonly number[] | 'all';
  /** The partitions whose series a flush leaves out. */
  readonly leftOut: readonly number[];
}

export function plainTestOf({ plain }: RewriteTerms): ((partition: number) => boolean) | undefined {
  if (plain === 'all') return () => true;
  const partitions = new Set(plain);
  return plain.length > 0 ? (partition) => partitions.has(partition) : undefined;
}

export interface AttemptsOptions {
  readonly disk: Disk;
  readonly log: Log;
  readonly work: 'flush' | 'merge' | 'copy';
  readonly samplesCount: number;
  /** The caller keeps the samples of `terms.leftOut` elsewhere. */
  readonly mayLeaveOut?: boolean;
}

/** An exception names only one series, and a series that is written otherwise changes those after it. So a step may take several rounds. */
const roundsMax = { plain: 3, leftOut: 8 };
/** Before compression, with its timestamp. */
const plainSampleBytes = 12;

/** The attempts at one rewrite. */
export class Attempts {
  terms: RewriteTerms = { isRepeated: false, plain: [], leftOut: [] };
  readonly #options: AttemptsOptions;
  readonly #rounds = { plain: 0, leftOut: 0 };

  constructor(options: AttemptsOptions) {
    this.#options = options;
  }

  /** Sets the terms of the next attempt. Throws the error if it is no Mismatch, or if there is no further step. */
  failed(error: unknown): void {
    if (!(error instanceof Mismatch)) throw error;
    const { log, work } = this.#options;
    log.error('rewrite-mismatch', { work, reason: error.facts.reason });
    failTestUnlessPlanted(error);
    const next = this.terms.isRepeated ? (this.#morePlain(error.facts) ?? this.#moreLeftOut(error.facts)) : {};
    if (!next) throw error;
    this.terms = { ...this.terms, ...next, isRepeated: true };
  }

  #morePlain({ side, partitions }: MismatchFacts): Partial<RewriteTerms> | undefined {
    const { disk, samplesCount } = this.#options;
    const { plain } = this.terms;
    if (side !== 'writer' || plain === 'all') return undefined;
    const more = [...new Set([...plain, ...partitions])];
    if (partitions.length > 0 && more.length === plain.length) return undefined;
    const isAll = partitions.length === 0 || ++this.#rounds.plain === roundsMax.plain;
    // Few series fit into the room that any rewrite needs.
    const isLarge = isAll || more.length > 64;
    if (isLarge && samplesCount * plainSampleBytes > disk.freeBytes() / 2) return undefined;
    return { plain: isAll ? 'all' : more };
  }

  #moreLeftOut({ partitions }: MismatchFacts): Partial<RewriteTerms> | undefined {
    const leftOut = [...new Set([...this.terms.leftOut, ...partitions])];
    const isPossible = this.#options.mayLeaveOut && leftOut.length > this.terms.leftOut.length;
    return isPossible && ++this.#rounds.leftOut <= roundsMax.leftOut ? { leftOut } : undefined;
  }

  /** To be called when an attempt has been proved. */
  passed(): void {
    const { log, work } = this.#options;
    const { isRepeated, plain, leftOut } = this.terms;
    if (!isRepeated || leftOut.length > 0) return;
    const remedy =
      plain.length > 0
        ? 'it passed verification with some series in a simpler encoding. This is a bug in Timbala; please report it'
        : "it passed verification at the second attempt; check the machine's memory";
    log.warn('rewrite-recovered', { work, remedy });
  }
}
