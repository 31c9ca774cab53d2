// Divides an import into the windows of the node's catalog, and gives them to threads in turn. Such parts need no merge.
import { gib, mib, windowMs } from '../../base/index.ts';
import type { PieceWindow } from '../../model/index.ts';
import type { Disk, WorkerHandle } from '../../ports/index.ts';
import { catalogWindows } from '../../storage/index.ts';
import type { Kinds } from '../kinds.ts';
import type { PlannedBlock } from '../plan.ts';
import type { ImportSource } from '../source.ts';
import { PieceThread } from './piece-thread.ts';
import { type PieceNode, type StoredStretch, type StoringTerms, WindowStoring } from './window-storing.ts';

export interface PieceMachine {
  readonly processorsCount: number;
  readonly memoryBytes: number;
  /** Of the directory for temporary files. */
  readonly freeBytes: number;
  /** Starts a thread that calls `servePieceThread`, and returns it with its disk. */
  spawn(): { readonly worker: WorkerHandle; readonly disk: Disk };
}

export interface PieceRouteOptions {
  readonly source: ImportSource;
  readonly kinds: Kinds;
  readonly node: PieceNode;
  readonly machine: PieceMachine;
  readonly terms: Omit<StoringTerms, 'partBytesMax' | 'seriesCountMax'>;
  /** The samples that threads have read in all windows so far, without those that still need remote write. */
  readonly onProgress: (samplesCount: number) => void;
}

/** A thread has its pages, the index of a part, the symbols of its blocks, and two parts in TMPDIR, which may be memory too. */
const threadBytes = 2 * gib;
const partBytes = { min: 16 * mib, max: 512 * mib };
/** The symbols of a block take about this much for each of its series. */
const symbolBytesPerSeries = 40;

/** Of the threads and their parts, for a machine. */
export function planThreads({ processorsCount, memoryBytes, freeBytes }: Omit<PieceMachine, 'spawn'>) {
  const roomBytes = Math.min(freeBytes, memoryBytes) / 2;
  const counts = [processorsCount, memoryBytes / threadBytes, roomBytes / (2 * partBytes.min)];
  const threadsCount = Math.max(1, Math.floor(Math.min(...counts)));
  return {
    threadsCount,
    partBytesMax: Math.min(partBytes.max, Math.floor(roomBytes / threadsCount / 2)),
    seriesCountMax: memoryBytes / threadsCount / 4 / symbolBytesPerSeries,
  };
}

function windowsOf(blocks: readonly PlannedBlock[], nowMs: number): PieceWindow[] {
  const windows = blocks.flatMap(({ meta: { minTimeMs, maxTimeMs } }) => [
    ...catalogWindows(minTimeMs, Math.min(maxTimeMs - 1, nowMs - windowMs), nowMs),
  ]);
  const byStart = new Map(windows.map(({ startMs, endMs }) => [startMs, { startMs, endMs }]));
  return [...byStart.values()].sort((a, b) => a.startMs - b.startMs);
}

/** The oldest first. Threads are at most two windows each ahead of the caller, so that a hindrance which passes costs only these. */
export async function* storeAsPieces(
  blocks: readonly PlannedBlock[],
  options: PieceRouteOptions,
): AsyncGenerator<StoredStretch> {
  const { source, kinds, node, machine, terms } = options;
  const { threadsCount, ...bounds } = planThreads(machine);
  const windows = windowsOf(blocks, terms.nowMs);
  const readCounts = new Map<number, number>();
  const onProgress = ({ startMs }: PieceWindow, samplesCount: number): void => {
    readCounts.set(startMs, samplesCount);
    options.onProgress(readCounts.values().reduce((sum, count) => sum + count));
  };
  await using threads = new AsyncDisposableStack();
  const storings = windows.slice(0, threadsCount).map(() => {
    const { worker, disk } = machine.spawn();
    const thread = threads.use(new PieceThread(worker, source, kinds));
    return new WindowStoring({ ...terms, ...bounds }, { node, thread, disk, onProgress });
  });
  const results: Promise<StoredStretch[]>[] = [];
  const storeNext = async (index: number): Promise<StoredStretch[]> => {
    await results[index - threadsCount];
    return (storings[index % threadsCount] as WindowStoring).store(windows[index] as PieceWindow, blocks);
  };
  for (const index of windows.keys()) {
    while (results.length < Math.min(windows.length, index + 2 * threadsCount)) {
      const result = storeNext(results.length);
      // Its error is thrown when its turn has come.
      result.catch(() => undefined);
      results.push(result);
    }
    yield* await (results[index] as Promise<StoredStretch[]>);
  }
}
