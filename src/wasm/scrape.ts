// The binding of the scrape kernel, which makes remote write of a target's answer. An instance reads one answer at a time: `load`,
// `begin`, samples, `finish`. Layouts are the caller's and never change, so an answer that fails leaves no trace.
import { gib, kib, TimbalaError } from '../base/index.ts';

/** Random bytes that an instance needs. Instances with the same key can use each other's layouts. */
export const scrapeKeyBytes = 4472;
/** Must equal `initialMemory` in scripts/build-kernels.mjs. */
const pagesCount = 32;
const pageBytes = 64 * kib;
/** Addresses above this would be negative in JavaScript. */
const memoryBytesMax = 2 * gib - pageBytes;
/** As in kernels/scrape/layout.ts. */
const entry = { flagsOffset: 20, bytesOffset: 24, isNote: 1, hasCommon: 2, wasTracked: 4 };

const ownTimesModes = ['ignored', 'honored', 'tracked', 'asked'] as const;
/** What becomes of a sample's own time. With `tracked`, such series get stale markers too. With `asked`, `scan` stops at their lines. */
export type OwnTimes = (typeof ownTimesModes)[number];

type Position = 'keyAddress' | 'scratchAddress' | 'lineStart' | 'seriesEnd' | 'lineEnd';
type Count = 'scratchBytes' | 'metBytes' | `${'comments' | 'otherLines' | 'samples' | 'kept' | 'repeats'}Count`;

interface ScrapeExports extends Record<Position | Count, { readonly value: number }> {
  readonly livingSum: { readonly value: bigint };
  freeAll(): void;
  allocate(bytesCount: number): number;
  openText(start: number, end: number, isOpenMetrics: boolean): void;
  openLayout(start: number, bytesCount: number, edition: number): void;
  openOutput(common: number, bytesCount: number): void;
  begin(timeMs: number, ownTimes: number): void;
  rewind(): void;
  nextComment(): number;
  hashComments(countMax: number): bigint;
  scan(lastComment: number, stopsAtEach: boolean): number;
  select(start: number, end: number): void;
  isKnown(): number;
  define(length: number, flags: number): void;
  addSample(value: number, timeMs: number): number;
  addHistogram(length: number, hasOwnTime: boolean): number;
  isNewExemplar(length: number): number;
  addExemplar(length: number): void;
  finish(marksMissing: boolean, keepsMissing: boolean): number;
}

export interface LayoutEntry {
  /** A `note` stands for no series. The labels of a series are `whole`, or only its `own` without the common ones. */
  readonly kind: 'note' | 'own' | 'whole';
  readonly bytes: Uint8Array;
}

/** Offsets in the loaded text. */
export interface ScannedLine {
  readonly start: number;
  readonly seriesEnd: number;
  readonly end: number;
  /** Of the comments before it. */
  readonly commentsCount: number;
}

interface Beginning {
  /** Empty for the first answer. */
  readonly layout: Uint8Array;
  /** Entries of another edition match no line, but still get their stale markers. */
  readonly edition: number;
  readonly commonFields: Uint8Array;
  readonly timeMs: number;
  readonly ownTimes: OwnTimes;
}

export class ScrapeKernel {
  readonly #memory = new WebAssembly.Memory({ initial: pagesCount });
  readonly #exports: ScrapeExports;
  readonly #scratch: number;
  readonly #scratchBytes: number;
  #bytes = Buffer.from(this.#memory.buffer);
  #textStart = 0;
  #layout: Uint8Array = new Uint8Array();
  #chunks: Uint8Array[] = [];
  #demand: (bytes: number) => void = () => {};

  constructor(module: WebAssembly.Module, key: Uint8Array) {
    const host = {
      growTo: (bytesCount: number) => this.#growTo(bytesCount),
      takeOutput: (start: number, end: number) => this.#chunks.push(this.#copy(start, end)),
      nearestDouble: (start: number, end: number) => Number(this.#bytes.toString('latin1', start, end)),
    };
    const { exports } = new WebAssembly.Instance(module, { env: { memory: this.#memory }, host });
    this.#exports = exports as unknown as ScrapeExports;
    this.#bytes.set(key, this.#exports.keyAddress.value);
    this.#scratch = this.#exports.scratchAddress.value;
    this.#scratchBytes = this.#exports.scratchBytes.value;
  }

  /** It never shrinks. */
  get memoryBytes(): number {
    return this.#bytes.length;
  }

  #growTo(bytesCount: number): void {
    const pages = Math.ceil((1.125 * bytesCount - this.memoryBytes) / pageBytes);
    if (this.memoryBytes + pages * pageBytes > memoryBytesMax)
      throw new TimbalaError('WIRE_TOO_LARGE', 'the answer needs more than 2 GiB of memory');
    this.#demand(pages * pageBytes);
    this.#memory.grow(pages);
    this.#bytes = Buffer.from(this.#memory.buffer);
  }

  #copy(start: number, end: number): Uint8Array {
    this.#demand(end - start);
    const copy = Buffer.allocUnsafeSlow(end - start);
    this.#bytes.copy(copy, 0, start, end);
    return copy;
  }

  /** One more byte after it is free. */
  #put(bytes: Uint8Array): number {
    const start = this.#exports.allocate(bytes.length + 1);
    this.#bytes.set(bytes, start);
    return start;
  }

  /** Returns its length. */
  #putInScratch(argument: string | Uint8Array): number {
    const isText = typeof argument === 'string';
    const length = isText ? Buffer.byteLength(argument) : argument.length;
    this.#checkLength(length);
    if (isText) this.#bytes.write(argument, this.#scratch);
    else this.#bytes.set(argument, this.#scratch);
    return length;
  }

  #checkLength(length: number): void {
    if (length > this.#scratchBytes)
      throw new TimbalaError('WIRE_TOO_LARGE', `labels or a histogram have ${length} bytes, more than a node stores`);
  }

  /** Forgets the answer before. `demand` is called before more memory is taken, and may throw. */
  load(text: Uint8Array, isOpenMetrics: boolean, demand: (bytes: number) => void): void {
    this.#demand = demand;
    this.#chunks = [];
    this.#exports.freeAll();
    this.#textStart = this.#put(text);
    this.#exports.openText(this.#textStart, this.#textStart + text.length, isOpenMetrics);
  }

  /** Texts with the same comments have the same key. It stops after more than `commentsMax`. */
  survey(commentsMax: number): { commentsKey: string; commentsCount: number; samplesCount: number } {
    const { rewind, hashComments, commentsCount, otherLinesCount } = this.#exports;
    rewind();
    const commentsKey = String(hashComments(commentsMax));
    return { commentsKey, commentsCount: commentsCount.value, samplesCount: otherLinesCount.value };
  }

  *comments(): Generator<Pick<ScannedLine, 'start' | 'end'>> {
    this.#exports.rewind();
    while (this.#exports.nextComment()) yield this.#line();
  }

  #line(): ScannedLine {
    const { lineStart, seriesEnd, lineEnd, commentsCount } = this.#exports;
    return {
      start: lineStart.value - this.#textStart,
      seriesEnd: seriesEnd.value - this.#textStart,
      end: lineEnd.value - this.#textStart,
      commentsCount: commentsCount.value,
    };
  }

  begin({ layout, edition, commonFields, timeMs, ownTimes }: Beginning): void {
    this.#checkLength(commonFields.length);
    this.#layout = layout;
    this.#exports.openLayout(this.#put(layout), layout.length, edition);
    this.#exports.openOutput(this.#put(commonFields), commonFields.length);
    this.#exports.begin(timeMs, ownTimesModes.indexOf(ownTimes));
  }

  /**
   * Adds the samples of known and plain lines, and yields each other line with its series selected. The caller adds its sample.
   * `lastComment`: ends at the comment with this number, counted from 1.
   */
  *scan(lastComment = 0, stopsAtEach = false): Generator<ScannedLine> {
    this.#exports.rewind();
    while (this.#exports.scan(lastComment, stopsAtEach)) yield this.#line();
  }

  /** Selects a series by a line of the text, or by any key. */
  select(series: ScannedLine | string): void {
    // No line begins with a line feed.
    if (typeof series === 'string')
      this.#exports.select(this.#scratch, this.#scratch + this.#putInScratch(`\n${series}`));
    else this.#exports.select(this.#textStart + series.start, this.#textStart + series.seriesEnd);
  }

  /** If the selected series is not, it needs `define` before a sample. */
  get isKnown(): boolean {
    return this.#exports.isKnown() !== 0;
  }

  define({ kind, bytes }: LayoutEntry): void {
    this.#exports.define(
      this.#putInScratch(bytes),
      kind === 'note' ? entry.isNote : kind === 'own' ? entry.hasCommon : 0,
    );
  }

  /** False if the series is dropped, or has a sample already. */
  addSample(value: number, timeMs = Number.NaN): boolean {
    return this.#exports.addSample(value, timeMs) !== 0;
  }

  addHistogram(message: Uint8Array, hasOwnTime: boolean): boolean {
    return this.#exports.addHistogram(this.#putInScratch(message), hasOwnTime) !== 0;
  }

  /** Targets repeat an exemplar until they have a newer one. It is added only if the answer before had none with this key. */
  addExemplar(key: string, message: () => Uint8Array): void {
    if (this.#exports.isNewExemplar(this.#putInScratch(key))) this.#exports.addExemplar(this.#putInScratch(message()));
  }

  /** The samples so far: all, those of series that are not dropped, and those of them that repeat a series. */
  get counts(): { samplesCount: number; keptCount: number; repeatsCount: number } {
    const { samplesCount, keptCount, repeatsCount } = this.#exports;
    return { samplesCount: samplesCount.value, keptCount: keptCount.value, repeatsCount: repeatsCount.value };
  }

  /**
   * Series that the answer lacks are `forgotten`, or `marked` as stale first, or marked and `kept` in the layout. Each chunk is a valid
   * WriteRequest. `seriesHash` is equal on all nodes for equal sets of series.
   */
  finish(missing: 'forgotten' | 'marked' | 'kept'): { chunks: Uint8Array[]; layout: Uint8Array; seriesHash: number } {
    const start = this.#exports.finish(missing !== 'forgotten', missing === 'kept');
    const layout = start === 0 ? this.#layout : this.#copy(start, start + this.#exports.metBytes.value);
    return {
      chunks: this.#chunks.splice(0),
      layout,
      seriesHash: Number(BigInt.asUintN(48, this.#exports.livingSum.value)),
    };
  }
}

/** Their bytes are views. `isLiving`: the last answer had the series, and it needs a stale marker when it ends. */
export function* layoutEntries(layout: Uint8Array): Generator<LayoutEntry & { readonly isLiving: boolean }> {
  const view = new DataView(layout.buffer, layout.byteOffset, layout.length);
  for (let at = 0; at < layout.length;) {
    const word = view.getUint32(at + entry.flagsOffset, true);
    const start = at + entry.bytesOffset;
    at = start + (word >>> 8);
    yield {
      kind: word & entry.isNote ? 'note' : word & entry.hasCommon ? 'own' : 'whole',
      bytes: layout.subarray(start, at),
      isLiving: (word & entry.wasTracked) !== 0,
    };
  }
}
