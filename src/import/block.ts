// Reads the samples of a block: a directory with an index, chunks, and perhaps tombstones.
import { ByteReader } from '../base/index.ts';
import { metricNameLabel, type SampleBuffer } from '../model/index.ts';
import type { Disk } from '../ports/index.ts';
import { crc32c } from '../wire/index.ts';
import { BlockIndex, type BlockSeries, type ChunkPlace } from './block-index.ts';
import type { BlockMeta } from './block-meta.ts';
import { ChunkDecoder, type ImportedHistogram, removeRanges } from './chunk-samples.ts';
import { Damage, inputProblem } from './damage.ts';
import { counterSuffixes, DownsampledDecoder, downsampledEncoding } from './downsampled.ts';
import { FileWindow, join } from './file-window.ts';
import type { RawLabel } from './source-labels.ts';
import type { SourceRange } from './time-ranges.ts';
import { readTombstones } from './tombstones.ts';

/** The length and the encoding before the data of a chunk. */
const chunkHeadBytesMax = 6;
const checksumBytes = 4;
const utf8 = new TextDecoder();

export class Block {
  readonly index: BlockIndex;
  /** Chunks that could not be read. */
  readonly damage = new Damage();
  readonly #disk: Disk;
  readonly #meta: BlockMeta;
  readonly #deleted: ReadonlyMap<number, readonly SourceRange[]>;
  readonly #indexFile: FileWindow;
  readonly #segments = new Map<number, FileWindow>();
  readonly #decoder = new ChunkDecoder();
  readonly #downsampled = new DownsampledDecoder();

  /** Throws BLOCK_CORRUPT, BLOCK_VERSION, and the errors of the disk. */
  constructor(disk: Disk, meta: BlockMeta) {
    this.#disk = disk;
    this.#meta = meta;
    this.#deleted = readTombstones(disk, join(meta.directory, 'tombstones'));
    this.#indexFile = new FileWindow(disk, join(meta.directory, 'index'));
    try {
      this.index = new BlockIndex(this.#indexFile);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  labelsOf({ labels: symbols }: BlockSeries): RawLabel[] {
    const labels: RawLabel[] = [];
    for (let i = 0; i < symbols.length; i += 2) {
      labels.push([this.index.symbol(symbols[i] as number), this.index.symbol(symbols[i + 1] as number)]);
    }
    return labels;
  }

  /**
   * Reads the floats of a series, with all stale markers, into `into`, and returns its native histograms. Deleted
   * samples are left out.
   */
  read(series: BlockSeries, into: SampleBuffer): readonly ImportedHistogram[] {
    into.clear();
    const histograms: ImportedHistogram[] = [];
    for (const place of series.chunks) {
      try {
        histograms.push(...this.#readChunk(series, place, into));
      } catch (error) {
        this.damage.add(inputProblem(error));
      }
    }
    return removeRanges(into, histograms, this.#deleted.get(series.ref) ?? []);
  }

  #readChunk(series: BlockSeries, { segment, offset }: ChunkPlace, into: SampleBuffer): readonly ImportedHistogram[] {
    const file = this.#segment(segment);
    const head = new ByteReader(file.upTo(offset, chunkHeadBytesMax));
    if (head.remaining < chunkHeadBytesMax) throw file.corrupt(offset, 'the file ends before this chunk');
    const length = head.uvarint();
    const bytes = file.at(offset + head.position, 1 + length + checksumBytes);
    const contents = bytes.subarray(0, 1 + length);
    const checksum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1 + length);
    if (checksum !== crc32c(contents)) throw file.corrupt(offset, 'the checksum of a chunk is wrong');
    const [encoding, data] = [contents[0] as number, contents.subarray(1)];
    try {
      if (encoding !== downsampledEncoding) return this.#decoder.decode(encoding, data, into);
      return this.#downsampled.decode(data, this.#isCounter(series), into);
    } catch (cause) {
      throw file.corrupt(offset, `a chunk cannot be decoded: ${inputProblem(cause)}`, cause);
    }
  }

  #isCounter(series: BlockSeries): boolean {
    const metric = utf8.decode(this.labelsOf(series).find(([name]) => utf8.decode(name) === metricNameLabel)?.[1]);
    return counterSuffixes.some((suffix) => metric.endsWith(suffix));
  }

  #segment(number: number): FileWindow {
    let file = this.#segments.get(number);
    if (!file) {
      const name = String(number + 1).padStart(6, '0');
      file = new FileWindow(this.#disk, join(this.#meta.directory, `chunks/${name}`));
      this.#segments.set(number, file);
    }
    return file;
  }

  close(): void {
    this.#indexFile.close();
    for (const file of this.#segments.values()) file.close();
  }
}
