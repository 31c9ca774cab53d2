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
const entry = { flagsOffset: 20, bytesOffset: 24, isNote: 1, hasCommon: 2, wasTracked: 4, hasGaps: 16 };
const kindFlags = { note: entry.isNote, whole: 0, own: entry.hasCommon, partial: entry.hasCommon | entry.hasGaps };

const ownTimesModes = ['ignored', 'honored', 'tracked', 'asked'] as const;
/** What becomes of a sample's own time. With `tracked`, such series get stale markers too. With `asked`, `scan` stops at their lines. */
export type OwnTimes = (typeof ownTimesModes)[number];

type Position = 'keyAddress' | 'scratchAddress' | 'lineStart' | 'seriesEnd' | 'lineEnd';
type Count = 'scratchBytes' | 'metBytes' | `${'comments' | 'otherLines' | 'samples' | 'kept' | 'repeats'}Count`;

interface ScrapeExports extends Record<Position | Count, { readonly value: number }> {
  readonly livingSum: { readonly value: bigint };
  freeAll(grantedBytes: number): void;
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
  flushOutput(): void;
  writeLayout(): void;
}

export interface LayoutEntry {
  /**
   * A `note` stands for no series. The labels of a series are `whole`, or only its `own` without the common ones. One that is `partial`
   * lacks some of the common ones (`partialEntry`).
   */
  readonly kind: keyof typeof kindFlags;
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

/** Gets a WriteRequest as a view, which is valid only during the call. It may throw. */
type Output = (request: Uint8Array) => void;

interface Beginning {
  /** Empty for the first answer. */
  readonly layout: Uint8Array;
  /** Entries of another edition match no line, but still get their stale markers. */
  readonly edition: number;
  readonly commonFields: Uint8Array;
  readonly timeMs: number;
  readonly ownTimes: OwnTimes;
  readonly output: Output;
}

export class ScrapeKernel {
  readonly #memory = new WebAssembly.Memory({ initial: pagesCount });
  readonly #exports: ScrapeExports;
  readonly #scratch: number;
  readonly #scratchBytes: number;
  #bytes = Buffer.from(this.#memory.buffer);
  #grantedBytes = 0;
  #textStart = 0;
  #layout: Uint8Array = new Uint8Array();
  #output: Output = () => {};
  #demand: (bytes: number) => void = () => {};

  constructor(module: WebAssembly.Module, key: Uint8Array) {
    const host = {
      growTo: (bytesCount: number) => this.#growTo(bytesCount),
      takeOutput: (start: number, end: number) => this.#output(this.#bytes.subarray(start, end)),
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

  #growTo(bytesCount: number): number {
    const grantedBytes = Math.ceil((1.03 * bytesCount) / pageBytes) * pageBytes;
    if (grantedBytes > memoryBytesMax)
      throw new TimbalaError('WIRE_TOO_LARGE', 'the response needs more than 2 GiB of memory');
    this.#demand(grantedBytes - this.#grantedBytes);
    if (grantedBytes > this.memoryBytes) {
      this.#memory.grow((grantedBytes - this.memoryBytes) / pageBytes);
      this.#bytes = Buffer.from(this.#memory.buffer);
    }
    return (this.#grantedBytes = grantedBytes);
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
    this.#grantedBytes = pagesCount * pageBytes;
    this.#exports.freeAll(this.#grantedBytes);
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

  begin({ layout, edition, commonFields, timeMs, ownTimes, output }: Beginning): void {
    this.#checkLength(commonFields.length);
    this.#layout = layout;
    this.#output = output;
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
    this.#exports.define(this.#putInScratch(bytes), kindFlags[kind]);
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

  /** The samples that `add` adds go to another output. */
  divert(output: Output, add: () => void): void {
    const usual = this.#output;
    this.#exports.flushOutput();
    this.#output = output;
    add();
    this.#exports.flushOutput();
    this.#output = usual;
  }

  /** Of the next layout, with the series so far. */
  get layoutBytes(): number {
    return this.#exports.metBytes.value;
  }

  /**
   * Series that the answer lacks are `forgotten`, or `marked` as stale first, or marked and `kept` in the layout. `seriesHash` is equal on
   * all nodes for equal sets of series.
   */
  finish(missing: 'forgotten' | 'marked' | 'kept'): { layout: Uint8Array; seriesHash: number } {
    const isSame = this.#exports.finish(missing !== 'forgotten', missing === 'kept');
    const layout = isSame ? this.#layout : this.#nextLayout();
    // An idle kernel must not keep what it has made alive.
    this.#layout = new Uint8Array();
    this.#output = () => {};
    return { layout, seriesHash: Number(BigInt.asUintN(48, this.#exports.livingSum.value)) };
  }

  #nextLayout(): Uint8Array {
    this.#demand(this.layoutBytes);
    const layout = Buffer.allocUnsafeSlow(this.layoutBytes);
    let at = 0;
    this.#output = (entries) => {
      layout.set(entries, at);
      at += entries.length;
    };
    this.#exports.writeLayout();
    return layout;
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
      kind: word & entry.isNote ? 'note' : word & entry.hasGaps ? 'partial' : word & entry.hasCommon ? 'own' : 'whole',
      bytes: layout.subarray(start, at),
      isLiving: (word & entry.wasTracked) !== 0,
    };
  }
}

export const gapsCountMax = 255;

/** `gaps`: the ranges of the common fields that the series lacks, in their order. */
export function partialEntry(
  ownFields: Uint8Array,
  gaps: readonly (readonly [start: number, end: number])[],
): LayoutEntry {
  const bytes = Buffer.allocUnsafe(1 + 8 * gaps.length + ownFields.length);
  let at = bytes.writeUInt8(gaps.length);
  for (const [start, end] of gaps) at = bytes.writeUInt32LE(end, bytes.writeUInt32LE(start, at));
  bytes.set(ownFields, at);
  return { kind: 'partial', bytes };
}

/** The Label fields of a series, as the kernel writes them. */
export function labelFieldsOf({ kind, bytes }: LayoutEntry, commonFields: Uint8Array): Uint8Array {
  if (kind !== 'partial') return kind === 'own' ? Buffer.concat([bytes, commonFields]) : bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const ownStart = 1 + 8 * view.getUint8(0);
  const pieces = [bytes.subarray(ownStart)];
  let from = 0;
  for (let at = 1; at < ownStart; at += 8) {
    pieces.push(commonFields.subarray(from, view.getUint32(at, true)));
    from = view.getUint32(at + 4, true);
  }
  return Buffer.concat([...pieces, commonFields.subarray(from)]);
}
