// What this member tells of its room before another one leaves, from the figures of its compactor.
import type { StoreRoom } from '../../cluster/index.ts';
import type { CompactorReport } from '../../storage/index.ts';

export function storeRoom({ status, usage }: CompactorReport, sizeBytes: number | undefined): StoreRoom {
  const { partsBytes, droppedBytes, diskFreeBytes, horizonMs } = status;
  const keptFraction = 1 - droppedBytes / Math.max(1, partsBytes);
  return {
    // Simulated disks have infinite space.
    capacityBytes: Math.min(partsBytes + diskFreeBytes, Number.MAX_SAFE_INTEGER),
    sizeBytes,
    windows: usage.windows
      .filter(({ maxTimeMs }) => maxTimeMs >= horizonMs)
      .map((window) => ({ maxTimeMs: window.maxTimeMs, sizeBytes: Math.round(window.sizeBytes * keptFraction) })),
  };
}
