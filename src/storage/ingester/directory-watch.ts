// Ends the node if its data directory was emptied or replaced while it runs. Its open files would still take writes, and the next start
// would find none of them. The writer of the WAL looks after its own file.
import { secondMs, TimbalaError } from '../../base/index.ts';
import type { Clock, Disk } from '../../ports/index.ts';
import { manifestPath } from '../manifest/manifest-reader.ts';

const lookMs = secondMs / 4;

export interface DirectoryWatchOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly onFatal: (error: unknown) => void;
}

export class DirectoryWatch {
  readonly #options: DirectoryWatchOptions;
  readonly #inode: string;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(options: DirectoryWatchOptions) {
    this.#options = options;
    this.#inode = options.disk.inode();
  }

  /** Throws LOG_FAILED before anything of a write is stored. */
  assert(): void {
    const { disk, clock, onFatal } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lookedMs < lookMs) return;
    if (disk.exists(manifestPath) && disk.inode() === this.#inode) {
      this.#lookedMs = nowMs;
      return;
    }
    const what = 'the data directory or its MANIFEST was removed or replaced while the node ran';
    onFatal(
      new TimbalaError('DATA_REMOVED', `${what}; the node ends, because it can't keep further samples. Start it again`),
    );
    throw new TimbalaError('LOG_FAILED', `${what}; nothing was acknowledged, send the samples again`);
  }
}
