// Writes the series of a window into parts of a bounded size. Each has a range of labels of its own, so a node has no reason to merge them.
// One part is stored while the next is written, and they are stored in their order.
import { mib } from '../../base/index.ts';
import type { HalfOpenRange } from '../../model/index.ts';
import type { Disk, Random } from '../../ports/index.ts';
import { compressionLevelOf, levelOfWindow, type PartSeries, PartWriter } from '../../storage/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { PassNeeds } from './protocol.ts';

const indexMemoryBytesMax = 128 * mib;

export interface CutterPorts extends Pick<PassNeeds, 'store'> {
  /** A directory that no other thread uses. */
  readonly disk: Disk;
  readonly kernel: PagesKernel;
  readonly random: Random;
}

export class PartCutter implements AsyncDisposable {
  readonly #window: HalfOpenRange;
  readonly #bytesMax: number;
  readonly #indexBytesMax: number;
  readonly #ports: CutterPorts;
  #writer: PartWriter | undefined;
  #partsCount = 0;
  #storing = Promise.resolve();

  /** `cuttersCount`: how many share `bytesMax` and the memory for indexes. */
  constructor({ startMs, endMs }: HalfOpenRange, bytesMax: number, cuttersCount: number, ports: CutterPorts) {
    this.#window = { startMs, endMs };
    this.#bytesMax = bytesMax / cuttersCount;
    this.#indexBytesMax = indexMemoryBytesMax / cuttersCount;
    this.#ports = ports;
  }

  get #directory(): string {
    return `${this.#window.startMs}-${this.#partsCount}`;
  }

  /** `after`: the labels of the series before, also if an earlier run has stored it. Throws the errors of the disk and of `store`. */
  async add(series: PartSeries, after: Uint8Array | undefined): Promise<void> {
    const writer = this.#writer;
    if (writer && (writer.sizeBytes >= this.#bytesMax || writer.indexMemoryBytes >= this.#indexBytesMax))
      await this.#cut(after);
    (this.#writer ??= this.#begin(after)).add(series);
  }

  /** Resolves when all parts are stored. */
  async end(): Promise<void> {
    await this.#cut(undefined);
    await this.#storing;
  }

  #begin(after: Uint8Array | undefined): PartWriter {
    const { disk, kernel, random } = this.#ports;
    const { startMs, endMs } = this.#window;
    const level = levelOfWindow(this.#window);
    const contentHashKey = new Uint8Array(16);
    random.fill(contentHashKey);
    const place = { startMs, endMs, level, labelRange: { after }, tombstoneSeq: 0 };
    return new PartWriter(
      disk,
      this.#directory,
      { ...place, contentHashKey, compressionLevel: compressionLevelOf(level) },
      kernel,
    );
  }

  async #cut(through: Uint8Array | undefined): Promise<void> {
    if (!this.#writer) return;
    await this.#storing;
    const { samplesCount, minTimeMs } = this.#writer.finish(through).meta;
    this.#storing = this.#ports.store({
      window: this.#window,
      directory: this.#directory,
      samplesCount,
      oldestMs: minTimeMs,
    });
    // The next cut throws its error.
    this.#storing.catch(() => undefined);
    this.#writer = undefined;
    this.#partsCount++;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#writer?.abort();
    await Promise.allSettled([this.#storing]);
  }
}
