// Writes one block for Prometheus, Thanos and Mimir: a directory with chunks, an index and `meta.json`. The directory
// gets its final name when it is complete. Until then, it has a temporary name, and Prometheus removes such directories
// when it starts.
//
// A block must not harm the Prometheus that takes it. Prometheus drops from its head and WAL all that is older than the
// end of its newest block, and refuses samples before that time. Two fields in `meta.json` prevent this:
// - It leaves out blocks with the hint `from-out-of-order` when it looks for the newest one. All blocks have the hint.
// - The hint is lost if Prometheus merges the block with older ones of its own. So a recent block is also marked as
//   `failed`, which keeps it out of such merges. It is still read, and merged with Prometheus's block of the same window.
import type { Disk } from '../../ports/index.ts';
import { chunkEncoding, type PrometheusChunk } from '../../wire/prometheus-chunks/index.ts';
import { FileWriter } from './file-writer.ts';
import { IndexWriter, type WrittenChunk } from './index-writer.ts';

const chunksMagic = 0x85bd40dd;
const chunksVersion = 1;
const segmentHeadBytes = 8;
const segmentBytesMax = 512 * 1024 * 1024;
/** Length, encoding and checksum of a chunk. */
const chunkFrameBytesMax = 16;
/** A file without deleted ranges: magic number, version, and the checksum of an empty content. */
const noTombstones = Uint8Array.of(0x01, 0x30, 0xba, 0x30, 1, 0, 0, 0, 0);

export interface BlockRange {
  readonly startMs: number;
  /** Exclusive. */
  readonly endMs: number;
  /** True if a running Prometheus may have samples of this range only in its head. */
  readonly isRecent: boolean;
}

export class BlockWriter {
  readonly #disk: Disk;
  readonly #range: BlockRange;
  readonly #directory: string;
  readonly #index = new IndexWriter();
  #segment: FileWriter | undefined;
  #segmentsCount = 0;
  #chunksCount = 0;
  #fingerprint = 0;
  #lastMs = -Infinity;
  readonly #samplesCount = { floats: 0, histograms: 0 };

  constructor(disk: Disk, range: BlockRange) {
    this.#disk = disk;
    this.#range = range;
    this.#directory = `${range.startMs}.tmp-for-creation`;
    disk.makeDirectory(this.#directory);
    disk.makeDirectory(`${this.#directory}/chunks`);
  }

  get samplesCount(): number {
    return this.#samplesCount.floats + this.#samplesCount.histograms;
  }

  /**
   * Adds chunks of one series in time order. A later call may add later chunks of the same series. `labels` are sorted
   * by name.
   */
  add(labels: readonly (readonly [name: string, value: string])[], chunks: readonly PrometheusChunk[]): void {
    this.#index.add(
      labels,
      chunks.map((chunk) => this.#writeChunk(chunk)),
    );
  }

  #writeChunk({ encoding, minTimeMs, maxTimeMs, data }: PrometheusChunk): WrittenChunk {
    const segment = this.#segmentFor(data.length + chunkFrameBytesMax);
    const offset = segment.position;
    const contents = new Uint8Array(1 + data.length);
    contents[0] = encoding;
    contents.set(data, 1);
    segment.uvarint(data.length);
    segment.checked(contents);
    const samplesCount = ((data[0] as number) << 8) | (data[1] as number);
    this.#samplesCount[encoding === chunkEncoding.xor ? 'floats' : 'histograms'] += samplesCount;
    this.#chunksCount++;
    this.#lastMs = Math.max(this.#lastMs, maxTimeMs);
    return { minTimeMs, maxTimeMs, place: (this.#segmentsCount - 1) * 2 ** 32 + offset };
  }

  #segmentFor(bytes: number): FileWriter {
    if (this.#segment && this.#segment.position + bytes <= segmentBytesMax) return this.#segment;
    if (this.#segment) this.#finishFile(this.#segment);
    const name = String(++this.#segmentsCount).padStart(6, '0');
    const segment = new FileWriter(this.#disk, `${this.#directory}/chunks/${name}`);
    segment.u32(chunksMagic);
    segment.bytes(Uint8Array.of(chunksVersion));
    segment.pad(segmentHeadBytes);
    this.#segment = segment;
    return segment;
  }

  #finishFile(file: FileWriter): void {
    file.finish();
    this.#fingerprint = (this.#fingerprint ^ file.fingerprint) >>> 0;
  }

  /** Afterwards, the block is on disk under its final name. Throws BLOCK_TOO_LARGE. */
  finish(): void {
    const directory = this.#directory;
    if (this.#segment) this.#finishFile(this.#segment);
    this.#segment = undefined;
    const chunksFingerprint = this.#fingerprint;
    let seriesCount = 0;
    this.#writeFile('index', (file) => {
      seriesCount = this.#index.write(file);
    });
    const id = blockId(this.#range.startMs, [chunksFingerprint, this.#fingerprint, this.samplesCount]);
    this.#writeFile('tombstones', (file) => file.bytes(noTombstones));
    this.#writeFile('meta.json', (file) => file.bytes(new TextEncoder().encode(this.#meta(id, seriesCount))));
    for (const each of [`${directory}/chunks`, directory]) this.#disk.syncDirectory(each);
    this.#disk.rename(directory, id);
    this.#disk.syncDirectory('');
  }

  #writeFile(name: string, write: (file: FileWriter) => void): void {
    const file = new FileWriter(this.#disk, `${this.#directory}/${name}`);
    try {
      write(file);
    } catch (error) {
      file.abandon();
      throw error;
    }
    this.#finishFile(file);
  }

  #meta(id: string, seriesCount: number): string {
    const { floats, histograms } = this.#samplesCount;
    const { startMs, endMs, isRecent } = this.#range;
    const meta = {
      ulid: id,
      minTime: startMs,
      // Prometheus measures its retention from the end of the newest block, so this must not be in the future.
      maxTime: isRecent ? this.#lastMs + 1 : endMs,
      stats: {
        numSamples: this.samplesCount,
        numFloatSamples: floats,
        numHistogramSamples: histograms,
        numSeries: seriesCount,
        numChunks: this.#chunksCount,
      },
      compaction: { level: 1, sources: [id], hints: ['from-out-of-order'], ...(isRecent && { failed: true }) },
      version: 1,
    };
    return `${JSON.stringify(meta, undefined, 2)}\n`;
  }

  /** Removes the unfinished block. */
  abandon(): void {
    this.#segment?.abandon();
    this.#disk.removeTree(this.#directory);
  }
}

const idDigits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';

/**
 * The name of a block is a ULID: 48 bits of time and 80 random bits. Here, the 80 bits come from the contents, so that
 * a repeated export gives the same names. `contents`: three numbers, of which 32, 32 and 16 bits are used.
 */
function blockId(timeMs: number, [first, second, third]: readonly [number, number, number]): string {
  const parts = [
    [Math.max(0, timeMs), 48],
    [first, 32],
    [second, 32],
    [third, 16],
  ] as const;
  let value = 0n;
  for (const [part, width] of parts) value = (value << BigInt(width)) | BigInt.asUintN(width, BigInt(part));
  let text = '';
  for (let shift = 125n; shift >= 0n; shift -= 5n) text += idDigits[Number((value >> shift) & 31n)];
  return text;
}
