// Sends the samples of a Prometheus that are in no block yet, by the rules with which it restores them when it starts.
// Memory grows with the number of series, not with that of samples.
import { hasCode } from '../../base/index.ts';
import { SampleBuffer, staleMarkerHigh, staleMarkerLow } from '../../model/index.ts';
import { encodeExemplarMessage, encodeWriteRequest } from '../../wire/index.ts';
import { ChunkDecoder, type ImportedHistogram, removeRanges } from '../chunk-samples.ts';
import { Damage, inputProblem } from '../damage.ts';
import type { FileWindow } from '../file-window.ts';
import type { PlannedHead } from '../plan.ts';
import { RecordReader } from '../record-reader.ts';
import { type Sending, SeriesSender } from '../series-sender.ts';
import { SeriesLabeller } from '../stored-labels.ts';
import { isInRanges } from '../time-ranges.ts';
import { readHeadChunks } from './chunks.ts';
import type { HeadFiles } from './files.ts';
import { FloatBatch } from './float-batch.ts';
import { bookkeepingTypes, readHistogram, readLabels, recordType, SampleCursor, sampleRecords } from './records.ts';
import { placeOf, readRecords } from './segments.ts';
import { type HeadSeries, type SeriesFilter, SeriesTable } from './series-table.ts';

/** With a long help, an entry takes a few hundred bytes. */
const metadataPerRequest = 1000;
const knownTypes = new Set<number>([...Object.values(recordType), ...bookkeepingTypes]);

export interface ImportedHead {
  readonly samplesCount: number;
  readonly exemplarsCount: number;
  /** Time of the newest sample. −Infinity if there is none. */
  readonly lastMs: number;
  /** Places at which samples may be lost. */
  readonly damage: Damage;
  /** Samples whose labels are not in the WAL. */
  readonly namelessCount: number;
  /** Samples that are not newer than the one before them. Prometheus has refused them, or has them in `wbl/`. */
  readonly outOfOrderCount: number;
  /** True if the WAL ends within a record. */
  readonly isUnfinished: boolean;
}

/** Sends all that can be read. Throws the errors of `send` and of the disk. */
export function importHead(
  files: HeadFiles,
  planned: PlannedHead,
  sending: Sending,
  isWanted?: SeriesFilter,
): Promise<ImportedHead> {
  return new HeadImport(planned, sending, isWanted).run(files);
}

class HeadImport {
  readonly #fromMs: number;
  readonly #sender: SeriesSender;
  readonly #table: SeriesTable;
  readonly #floats = new FloatBatch();
  readonly #damage = new Damage();
  readonly #found = { exemplarsCount: 0, lastMs: -Infinity, namelessCount: 0, outOfOrderCount: 0, isUnfinished: false };

  constructor({ origin, fromMs }: PlannedHead, sending: Sending, isWanted: SeriesFilter | undefined) {
    this.#fromMs = fromMs;
    this.#sender = new SeriesSender(sending);
    this.#table = new SeriesTable(new SeriesLabeller(origin), isWanted);
  }

  async run({ wal, wbl, chunks, gaps }: HeadFiles): Promise<ImportedHead> {
    for (const gap of gaps) this.#damage.add(gap);
    this.#readSeries(wal);
    await this.#sendChunks(chunks);
    this.#table.rewind();
    await this.#sendRecords(wal, false);
    await this.#sendRecords(wbl, true);
    await this.#floats.send(this.#sender);
    const metadata = [...this.#table.metadata.values()];
    for (let first = 0; first < metadata.length; first += metadataPerRequest) {
      await this.#sender.addRequest(encodeWriteRequest([], metadata.slice(first, first + metadataPerRequest)));
    }
    return { ...(await this.#sender.end()), ...this.#found, damage: this.#damage };
  }

  #readSeries(wal: readonly FileWindow[]): void {
    const types = [recordType.series, recordType.tombstones, recordType.metadata];
    // The second reading reports damaged pages.
    for (const { bytes, file, offset, number } of readRecords(wal, { damage: new Damage(), types })) {
      const reader = new RecordReader(bytes);
      try {
        this.#table.read(reader.u8(), reader, number);
      } catch (error) {
        this.#damage.add(`${placeOf(file, offset)}: ${inputProblem(error)}`);
      }
    }
  }

  /** These chunks matter if the WAL has lost samples, for example when Prometheus has repaired it. */
  async #sendChunks(files: readonly FileWindow[]): Promise<void> {
    const decoder = new ChunkDecoder();
    const floats = new SampleBuffer();
    const inBlocks = { startMs: -Infinity, endMs: this.#fromMs - 1 };
    for (const { ref, minTimeMs, maxTimeMs, encoding, isLate, data } of readHeadChunks(files)) {
      // Chunks stay for a while after their series has gone into a block and has left the WAL.
      const series = this.#table.get(ref);
      if (!series || (!isLate && maxTimeMs < this.#fromMs)) continue;
      floats.clear();
      let histograms: readonly ImportedHistogram[];
      try {
        histograms = decoder.decode(encoding, data, floats);
      } catch (error) {
        inputProblem(error);
        return;
      }
      histograms = removeRanges(floats, histograms, isLate ? series.deleted : [...series.deleted, inBlocks]);
      await this.#sender.addFloats(series.labelFields, floats, 0, floats.count);
      await this.#sender.addHistograms(series.labelFields, histograms);
      if (isLate) continue;
      series.chunksFromMs = Math.min(series.chunksFromMs, minTimeMs);
      series.chunksToMs = Math.max(series.chunksToMs, maxTimeMs);
      this.#found.lastMs = Math.max(this.#found.lastMs, maxTimeMs);
    }
  }

  async #sendRecords(segments: readonly FileWindow[], isLate: boolean): Promise<void> {
    const onUnfinished = (): void => void (this.#found.isUnfinished = true);
    for (const { bytes, file, offset, number } of readRecords(segments, { damage: this.#damage, onUnfinished })) {
      const reader = new RecordReader(bytes);
      const type = reader.u8();
      const record = sampleRecords[type];
      const report = (what: string): void => this.#damage.add(`${placeOf(file, offset)}: ${what}`);
      if (!isLate) this.#table.advance(number);
      try {
        if (record) {
          const cursor = new SampleCursor(reader, record.hasStarts);
          if (record.values !== 'floats') {
            await this.#sendHistograms(cursor, reader, record.values === 'floatHistograms', isLate, report);
          } else while (!this.#collectFloats(cursor, reader, isLate)) await this.#floats.send(this.#sender);
        } else if (type === recordType.exemplars) await this.#sendExemplars(reader);
        else if (!knownTypes.has(type)) report(`a record has the type ${type}, which may be of a newer Prometheus`);
      } catch (error) {
        if (!hasCode(error, 'DECODE_SHORT', 'DECODE_OVERLONG')) throw error;
        report(inputProblem(error));
      }
    }
  }

  /** Returns false if the batch is full before the record ends. */
  #collectFloats(cursor: SampleCursor, reader: RecordReader, isLate: boolean): boolean {
    while (!this.#floats.isFull) {
      if (!cursor.next()) return true;
      const high = reader.u32();
      const low = reader.u32();
      const series = this.#accept(cursor, isLate);
      if (series) this.#floats.add(series, cursor.timeMs, cursor.startMs, high, low);
    }
    return false;
  }

  async #sendHistograms(
    cursor: SampleCursor,
    reader: RecordReader,
    hasFloatCounts: boolean,
    isLate: boolean,
    report: (what: string) => void,
  ): Promise<void> {
    while (cursor.next()) {
      if (this.#floats.isFull) await this.#floats.send(this.#sender);
      const { timeMs, startMs } = cursor;
      try {
        const histogram = readHistogram(reader, hasFloatCounts);
        const series = this.#accept(cursor, isLate);
        if (!series) continue;
        if (histogram) await this.#sender.addHistograms(series.labelFields, [{ timeMs, histogram, startMs }]);
        else this.#floats.add(series, timeMs, 0, staleMarkerHigh, staleMarkerLow);
      } catch (error) {
        if (!hasCode(error, 'HISTOGRAM_INVALID')) throw error;
        report(inputProblem(error));
      }
    }
  }

  /** Returns the series if the sample is to be sent. */
  #accept({ ref, timeMs }: SampleCursor, isLate: boolean): HeadSeries | undefined {
    const found = this.#found;
    if (!isLate && timeMs < this.#fromMs) return undefined;
    const series = this.#table.get(ref);
    if (!series) {
      found.namelessCount++;
      return undefined;
    }
    if (!isLate) {
      // Prometheus writes a sample to the WAL before it decides on it.
      if (timeMs <= series.lastMs) {
        found.outOfOrderCount++;
        return undefined;
      }
      series.lastMs = timeMs;
      if (timeMs >= series.chunksFromMs && timeMs <= series.chunksToMs) return undefined;
    }
    if (isInRanges(series.deleted, timeMs)) return undefined;
    if (timeMs > found.lastMs) found.lastMs = timeMs;
    return series;
  }

  /** No block has exemplars, so those before the end of the blocks are sent, too. */
  async #sendExemplars(reader: RecordReader): Promise<void> {
    for (const cursor = new SampleCursor(reader, false); cursor.next();) {
      const value = reader.f64();
      const labels = readLabels(reader);
      const series = this.#table.get(cursor.ref);
      if (!series || isInRanges(series.deleted, cursor.timeMs)) continue;
      await this.#sender.addExemplar(series.labelFields, encodeExemplarMessage(labels, value, cursor.timeMs));
      this.#found.exemplarsCount++;
    }
  }
}
