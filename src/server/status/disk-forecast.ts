// Forecasts when the disk will be full if every day adds as much as the last one. The forecast counts what retention
// will remove until then, but not what merges save, so the disk lasts somewhat longer.
import { dayMs, hourMs } from '../../base/index.ts';
import type { WindowUsage } from '../../storage/index.ts';

export interface ForecastInput {
  readonly nowMs: number;
  readonly windows: readonly WindowUsage[];
  readonly freeBytes: number;
  /** Age at which samples are removed from the disk. Undefined: never. */
  readonly keptMs: number | undefined;
  /** Bytes that fit until the limit by size removes the oldest samples. Undefined: there is no such limit. */
  readonly sizeLeftBytes: number | undefined;
  /** Given if old parts move to a bucket. `keptFraction` of them stays. */
  readonly moving?: { readonly afterMs: number; readonly keptFraction: number } | undefined;
}

/** Bytes that the last day added, by the time of its samples. */
export interface DailyGrowth {
  readonly fromMs: number;
  readonly toMs: number;
  readonly bytes: number;
}

/**
 * - `full`: the disk is full at `atMs`.
 * - `size-limit`: from `atMs`, the limit by size removes the oldest samples, and the disk does not fill.
 * - `lasts`: retention by time removes as much as arrives before the disk is full.
 * - `unknown`: less than a day has been stored.
 */
export type DiskForecast =
  | { readonly outcome: 'full' | 'size-limit'; readonly atMs: number; readonly growth: DailyGrowth }
  | { readonly outcome: 'lasts'; readonly growth: DailyGrowth }
  | { readonly outcome: 'unknown'; readonly historyMs: number };

/** Newer samples may not be in parts yet, so the windows do not contain all of them. */
const flushLagMs = 4 * hourMs;

/** Parts move together with the others of such a window. */
const movedWindowMs = 32 * dayMs;

export function forecastDisk(input: ForecastInput): DiskForecast {
  const { nowMs, windows, freeBytes, sizeLeftBytes } = input;
  const newestMs = windows.reduce((latest, { maxTimeMs }) => Math.max(latest, maxTimeMs), -Infinity);
  const oldestMs = windows.reduce((first, { minTimeMs }) => Math.min(first, minTimeMs), Infinity);
  // If the senders have stopped, the last day ends at the newest sample.
  const toMs = Math.min(nowMs, Math.max(newestMs, nowMs - flushLagMs));
  const fromMs = toMs - dayMs;
  if (!(oldestMs <= fromMs)) return { outcome: 'unknown', historyMs: Math.max(0, toMs - Math.min(oldestMs, toMs)) };
  const growth = { fromMs, toMs, bytes: Math.round(bytesWithin(windows, fromMs, toMs)) };
  const fullMs = whenUsedUp(input, freeBytes, growth.bytes);
  const limitMs = sizeLeftBytes === undefined ? undefined : whenUsedUp(input, sizeLeftBytes, growth.bytes);
  if (limitMs !== undefined && limitMs <= (fullMs ?? Infinity)) return { outcome: 'size-limit', atMs: limitMs, growth };
  return fullMs === undefined ? { outcome: 'lasts', growth } : { outcome: 'full', atMs: fullMs, growth };
}

/** Assumes that the bytes of a window are spread evenly over its time. */
function bytesWithin(windows: readonly WindowUsage[], fromMs: number, toMs: number): number {
  return windows.reduce((sum, { minTimeMs, maxTimeMs, sizeBytes }) => {
    const sharedMs = Math.min(maxTimeMs + 1, toMs) - Math.max(minTimeMs, fromMs);
    return sum + sizeBytes * Math.max(0, sharedMs / (maxTimeMs + 1 - minTimeMs));
  }, 0);
}

/** With a bucket, room for the values of the newest days is set aside. Only what moved parts keep then goes on growing. */
function whenUsedUp(input: ForecastInput, roomBytes: number, dailyBytes: number): number | undefined {
  const { nowMs, windows, keptMs = Infinity, moving } = input;
  const wholeBytes = windows.reduce((sum, { sizeBytes, bucketBytes }) => sum + (bucketBytes > 0 ? 0 : sizeBytes), 0);
  const wholeBytesMax = (dailyBytes * ((moving?.afterMs ?? 0) + movedWindowMs)) / dayMs;
  const asideBytes = (wholeBytesMax - wholeBytes) * (1 - (moving?.keptFraction ?? 1));
  const doMovesHelp = moving !== undefined && moving.afterMs + movedWindowMs < keptMs && asideBytes <= roomBytes;
  const share = doMovesHelp ? moving.keptFraction : 1;
  const removals = windows
    .map(({ maxTimeMs, sizeBytes, bucketBytes }) => ({
      atMs: maxTimeMs + keptMs,
      sizeBytes: bucketBytes > 0 ? sizeBytes : sizeBytes * share,
    }))
    .sort((a, b) => a.atMs - b.atMs);
  return whenFull(nowMs, doMovesHelp ? roomBytes - asideBytes : roomBytes, dailyBytes * share, removals);
}

/** `removals` are in order of time. After the last one, retention removes as much as arrives. */
function whenFull(
  nowMs: number,
  roomBytes: number,
  dailyBytes: number,
  removals: readonly { readonly atMs: number; readonly sizeBytes: number }[],
): number | undefined {
  if (dailyBytes <= 0) return undefined;
  let room = Math.max(0, roomBytes);
  for (const { atMs, sizeBytes } of removals) {
    const fullMs = nowMs + (room / dailyBytes) * dayMs;
    if (fullMs < atMs) return Math.round(fullMs);
    room += sizeBytes;
  }
  return undefined;
}
