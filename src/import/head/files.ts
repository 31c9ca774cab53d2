// The files with the samples of a Prometheus that are in no block yet: `wal/` with its checkpoint, `wbl/` for late
// samples, and `chunks_head/`. All are opened at once. A Prometheus that runs may then remove them or append to them,
// and the import still reads the state of that moment.
import { hasCode } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import { FileWindow, join } from '../file-window.ts';

/** Prometheus may remove a file between the listing and its opening. */
const attemptsMax = 3;

interface NumberedPath {
  readonly number: number;
  readonly path: string;
}

export class HeadFiles {
  /** The segments of the last checkpoint, then those after it. */
  readonly wal: FileWindow[] = [];
  readonly wbl: FileWindow[] = [];
  /** Up to the first gap in their numbers. */
  readonly chunks: FileWindow[] = [];
  /** Descriptions of the files that are missing between the others. */
  readonly gaps: string[] = [];
  readonly #disk: Disk;

  /** Throws the errors of the disk. */
  static open(disk: Disk, folder: string): HeadFiles {
    for (let attempt = 1; ; attempt++) {
      const files = new HeadFiles(disk);
      try {
        files.#openAll(folder);
        return files;
      } catch (error) {
        files.close();
        if (!hasCode(error, 'DISK_NOT_FOUND') || attempt === attemptsMax) throw error;
      }
    }
  }

  private constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Late samples and chunks come first, so that the WAL has all series that they refer to. */
  #openAll(folder: string): void {
    const chunks = this.#list(join(folder, 'chunks_head'));
    for (const [i, { number, path }] of chunks.entries()) {
      if (number - i === chunks[0]?.number) this.chunks.push(new FileWindow(this.#disk, path));
    }
    this.#openSegments(this.#list(join(folder, 'wbl')), undefined, this.wbl);
    const wal = join(folder, 'wal');
    const checkpoint = this.#list(wal, /^checkpoint\.(\d+)$/).at(-1);
    if (checkpoint) {
      this.#openSegments(this.#list(checkpoint.path), 0, this.wal);
      if (this.wal.length === 0) this.gaps.push(`${checkpoint.path} has no segments`);
    }
    const first = checkpoint ? checkpoint.number + 1 : 0;
    const segments = this.#list(wal).filter(({ number }) => number >= first);
    if (segments.length === 0) this.gaps.push(`${wal} has no segments`);
    this.#openSegments(segments, first, this.wal);
  }

  #list(directory: string, pattern = /^(\d+)$/): NumberedPath[] {
    if (!this.#disk.exists(directory)) return [];
    const found = this.#disk.list(directory).flatMap(({ name }) => {
      const digits = pattern.exec(name)?.[1];
      return digits === undefined ? [] : { number: Number(digits), path: join(directory, name) };
    });
    return found.toSorted((a, b) => a.number - b.number);
  }

  /** `first`: the number that the first segment must have, if that is known. */
  #openSegments(segments: readonly NumberedPath[], first: number | undefined, into: FileWindow[]): void {
    let expected = first;
    for (const { number, path } of segments) {
      if (number !== (expected ?? number)) this.gaps.push(`the segment or checkpoint before ${path} is missing`);
      expected = number + 1;
      into.push(new FileWindow(this.#disk, path));
    }
  }

  close(): void {
    for (const file of [...this.wal, ...this.wbl, ...this.chunks]) file.close();
  }
}
