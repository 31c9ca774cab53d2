// Frames with samples, which nodes send as answers to queries (docs/formats/answer.md). Each frame can be read on its
// own, but the samples of a series may continue in the next one. Columns begin at multiples of eight bytes, so that
// they can be read without a copy. Although connections have checksums, the reader checks all lengths.
import { discard, kib, TimbalaError } from '../../base/index.ts';
import { rollupAt, Rollups, rollupWidth, type SampleBodies, type SampleBuffer } from '../../model/index.ts';

const version = 1;
const frameHeaderBytes = 8;
const entryHeaderBytes = 16;
/** A frame is full when it reaches this size. Its last entry, with at most `entrySamplesMax` samples, may exceed it. */
const frameBytesMax = 1024 * kib;
const entrySamplesMax = 32 * 1024;
/** Flag in the field of the request: histograms or exemplars follow the samples. */
const bodiesFlag = 0x8000_0000;
/** Flag in the same field: the entry has rollups instead of samples. */
const rollupsFlag = 0x4000_0000;
const entryRollupsMax = 256;
/** Number of earlier timestamp columns that a new entry is compared with. In label order, series of many targets may alternate. */
const columnsKeptMax = 32;

interface WrittenColumn {
  readonly at: number;
  readonly count: number;
  readonly key: object | undefined;
}

export class SampleFrameWriter {
  #bytes = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  #length = frameHeaderBytes;
  #entriesCount = 0;
  #columns: WrittenColumn[] = [];

  get isFull(): boolean {
    return this.#length >= frameBytesMax;
  }

  get isEmpty(): boolean {
    return this.#entriesCount === 0;
  }

  /**
   * Adds samples of a series, beginning at index `from`, as many as fit into one entry. Returns the index after the
   * last. `request` is the position among the requests of the query.
   */
  add(request: number, labelBytes: Uint8Array, samples: SampleBuffer, from: number): number {
    const taken = samples.bodies && takeBodies(samples, samples.bodies, from);
    const count = taken?.length ?? Math.min(samples.count - from, entrySamplesMax);
    const isWhole = count === samples.count;
    const columnBytes = 8 * count;
    const columnAt = this.#length + entryHeaderBytes + padded(labelBytes.length);
    const known = isWhole ? this.#knownColumn(samples) : undefined;
    this.#beginEntry([request + (taken ? bodiesFlag : 0), count, known?.at ?? columnAt], labelBytes, 2 * columnBytes);
    if (!known) {
      this.#bytes.set(bytesOf(samples.timestampsMs, from, count), columnAt);
      this.#length += columnBytes;
      if (isWhole) this.#keep({ at: columnAt, count, key: samples.timestampsKey });
    }
    this.#bytes.set(bytesOf(samples.values, from, count), this.#length);
    this.#length += columnBytes;
    if (taken) this.#addBodies(taken);
    return from + count;
  }

  /** Like `add`, for rollups. They must be added before the samples of their series. */
  addRollups(request: number, labelBytes: Uint8Array, rollups: Rollups, from: number): number {
    const count = Math.min(rollups.count - from, entryRollupsMax);
    const numbers = bytesOf(rollups.numbers, from * rollupWidth, count * rollupWidth);
    const hasBodies = rollups.histograms.size > 0;
    this.#beginEntry([request + rollupsFlag + (hasBodies ? bodiesFlag : 0), count, 0], labelBytes, numbers.length);
    this.#bytes.set(numbers, this.#length);
    this.#length += numbers.length;
    if (hasBodies) {
      this.#addBodies(
        Array.from({ length: 2 * count }, (_, i) => rollups.histograms.get(endMsOf(rollups, 2 * from + i))),
      );
    }
    return from + count;
  }

  /** Writes the header and the labels of an entry, and reserves `restBytes` after them. */
  #beginEntry(
    [requestField, count, timestampsAt]: readonly [number, number, number],
    labelBytes: Uint8Array,
    restBytes: number,
  ): void {
    this.#reserve(entryHeaderBytes + padded(labelBytes.length) + restBytes);
    this.#view.setUint32(this.#length, requestField, true);
    this.#view.setUint32(this.#length + 4, labelBytes.length, true);
    this.#view.setUint32(this.#length + 8, count, true);
    this.#view.setUint32(this.#length + 12, timestampsAt, true);
    this.#bytes.set(labelBytes, this.#length + entryHeaderBytes);
    this.#length += entryHeaderBytes + padded(labelBytes.length);
    this.#entriesCount++;
  }

  /** Writes the lengths of all bodies, then their bytes. */
  #addBodies(bodies: readonly (Uint8Array | undefined)[]): void {
    const bytesCount = bodies.reduce((sum, encoded) => sum + (encoded?.length ?? 0), 0);
    this.#reserve(padded(4 * bodies.length) + padded(bytesCount) + 8);
    let at = this.#length + padded(4 * bodies.length);
    for (const [i, encoded] of bodies.entries()) {
      this.#view.setUint32(this.#length + 4 * i, encoded?.length ?? 0, true);
      if (encoded) this.#bytes.set(encoded, at);
      at += encoded?.length ?? 0;
    }
    this.#bytes.fill(0, at, at + 8);
    this.#length = padded(at);
  }

  #knownColumn({ timestampsMs, count, timestampsKey }: SampleBuffer): WrittenColumn | undefined {
    return this.#columns.find((column) => {
      if (column.count !== count) return false;
      if (timestampsKey !== undefined && column.key === timestampsKey) return true;
      const written = new Float64Array(this.#bytes.buffer, column.at, count);
      // Compares from the end: if scrapes are jittered, the last timestamps differ, too.
      for (let i = count - 1; i >= 0; i--) if (written[i] !== timestampsMs[i]) return false;
      return true;
    });
  }

  #keep(column: WrittenColumn): void {
    this.#columns.push(column);
    if (this.#columns.length > columnsKeptMax) this.#columns.shift();
  }

  #reserve(additionalBytes: number): void {
    if (this.#length + additionalBytes <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(2 * this.#bytes.length, this.#length + additionalBytes));
    grown.set(this.#bytes.subarray(0, this.#length));
    discard(this.#bytes);
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }

  /** Frees the memory of the writer. */
  close(): void {
    discard(this.#bytes);
  }

  /** Returns the frame in a buffer of its own, and begins the next. */
  take(): Uint8Array<ArrayBuffer> {
    this.#reserve(0);
    this.#view.setUint32(0, version, true);
    this.#view.setUint32(4, this.#entriesCount, true);
    const frame = this.#bytes.slice(0, this.#length);
    this.#length = frameHeaderBytes;
    this.#entriesCount = 0;
    this.#columns = [];
    return frame;
  }
}

/** The bodies of the samples from index `from`, as many as fit into a frame. */
function takeBodies(samples: SampleBuffer, bodies: SampleBodies, from: number): (Uint8Array | undefined)[] {
  const taken: (Uint8Array | undefined)[] = [];
  let bytesCount = 0;
  for (let i = from; i < samples.count && taken.length < entrySamplesMax && bytesCount < frameBytesMax; i++) {
    const encoded = bodies.of(samples, i);
    taken.push(encoded);
    bytesCount += encoded?.length ?? 0;
  }
  return taken;
}

/** The timestamps of the first and the last sample of each rollup, in turn. */
const endMsOf = (rollups: Rollups, index: number): number =>
  rollups.get(index >> 1, index % 2 === 0 ? rollupAt.firstMs : rollupAt.lastMs);

const padded = (bytesCount: number): number => 8 * Math.ceil(bytesCount / 8);

/** The bytes of a part of a column, without a copy. */
function bytesOf(column: Float64Array<ArrayBuffer>, from: number, count: number): Uint8Array {
  return new Uint8Array(column.buffer, column.byteOffset + 8 * from, 8 * count);
}

/** Samples of one series in a frame. The columns are views into the frame. */
export interface FrameEntry {
  readonly request: number;
  /** Canonical encoding, as a view into the frame. */
  readonly labelBytes: Uint8Array;
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** One for each sample. Undefined for floats. */
  readonly bodies: readonly Uint8Array[] | undefined;
  /** Offset of the timestamps in the frame. Entries with the same offset have equal timestamps. */
  readonly timestampsAt: number;
}

/** Rollups of one series in a frame. Their numbers are a view into the frame. */
export interface RollupsEntry extends Pick<FrameEntry, 'request' | 'labelBytes'> {
  readonly rollups: Rollups;
}

/** Reads the entries of a frame. The frame must begin at a multiple of eight in its buffer. Throws ANSWER_CORRUPT. */
export function* readSampleFrame(frame: Uint8Array): Generator<FrameEntry | RollupsEntry, void, undefined> {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  const demand = (isFine: boolean, at: number): void => {
    if (!isFine) throw corrupt(frame, at);
  };
  demand(frame.length >= frameHeaderBytes && view.getUint32(0, true) === version, 0);
  let at = frameHeaderBytes;
  for (let left = view.getUint32(4, true); left > 0; left--) {
    demand(frame.length - at >= entryHeaderBytes, at);
    const requestField = view.getUint32(at, true);
    const hasBodies = requestField >= bodiesFlag;
    const labelsLength = view.getUint32(at + 4, true);
    const count = view.getUint32(at + 8, true);
    const timestampsAt = view.getUint32(at + 12, true);
    const labelsAt = at + entryHeaderBytes;
    const columnAt = labelsAt + padded(labelsLength);
    const request = requestField % rollupsFlag;
    const labelBytes = frame.subarray(labelsAt, labelsAt + labelsLength);
    if ((requestField & rollupsFlag) !== 0) {
      const { rollups, end } = readRollups(frame, columnAt, count, hasBodies);
      yield { request, labelBytes, rollups };
      at = end;
      continue;
    }
    const valuesAt = timestampsAt === columnAt ? columnAt + 8 * count : columnAt;
    demand(labelsAt + labelsLength <= frame.length && valuesAt + 8 * count <= frame.length, at);
    demand(timestampsAt % 8 === 0 && timestampsAt >= frameHeaderBytes && timestampsAt <= columnAt, at);
    demand(timestampsAt === columnAt || timestampsAt + 8 * count <= at, at);
    const end = valuesAt + 8 * count;
    const found = hasBodies ? readBodies(frame, end, count) : { bodies: undefined, end };
    demand(found.end <= frame.length, end);
    yield {
      request,
      labelBytes,
      timestampsMs: new Float64Array(frame.buffer, frame.byteOffset + timestampsAt, count),
      values: new Float64Array(frame.buffer, frame.byteOffset + valuesAt, count),
      bodies: found.bodies,
      timestampsAt,
    };
    at = found.end;
  }
  demand(at === frame.length, at);
}

function readRollups(
  frame: Uint8Array,
  at: number,
  count: number,
  hasBodies: boolean,
): { readonly rollups: Rollups; readonly end: number } {
  const numbersEnd = at + 8 * rollupWidth * count;
  const { bodies, end } = hasBodies ? readBodies(frame, numbersEnd, 2 * count) : { bodies: [], end: numbersEnd };
  if (end > frame.length) throw corrupt(frame, at);
  const rollups = new Rollups();
  rollups.numbers = new Float64Array(frame.buffer as ArrayBuffer, frame.byteOffset + at, rollupWidth * count);
  rollups.count = count;
  for (const [i, encoded] of bodies.entries()) rollups.histograms.set(endMsOf(rollups, i), encoded);
  return { rollups, end };
}

/** Returns views into the frame. If the bodies are longer than the frame, `end` lies after it. */
function readBodies(
  frame: Uint8Array,
  at: number,
  count: number,
): { readonly bodies: readonly Uint8Array[]; readonly end: number } {
  const bodies: Uint8Array[] = [];
  let end = at + padded(4 * count);
  if (end > frame.length) return { bodies, end };
  const view = new DataView(frame.buffer, frame.byteOffset + at, 4 * count);
  for (let i = 0; i < count; i++) {
    const start = end;
    end += view.getUint32(4 * i, true);
    bodies.push(frame.subarray(start, end));
  }
  return { bodies, end: padded(end) };
}

export function corrupt(frame: Uint8Array, at: number): TimbalaError {
  return new TimbalaError('ANSWER_CORRUPT', `another node's response is corrupt at byte ${at} of ${frame.length}`);
}
