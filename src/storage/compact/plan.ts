// Decides which parts to merge next, from the catalog and the time only.
//
// Each window of the catalog (windows.ts) should hold one part. When small windows become part of a larger one, their parts are merged.
// Late parts are those that arrive after their window has got its main part. They are first merged with each other. They join the main part
// when together they reach a tenth of its size, or when one has rested long enough.
import { dayMs, gib, hourMs, present } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { alignedWindow, catalogWindow, containsWindow, type Window, windowSettleMs } from '../windows.ts';

/** Size limit of a merge. A larger one would delay deletes and retention for too long, and need twice its size on disk meanwhile. */
export const mergeBytesMax = 32 * gib;
const lateShareMin = 0.1;
const latePartsMax = 4;
/** A late part older than this is merged, whatever its size. */
export const lateRestMs = hourMs;

export interface MergePlan {
  readonly inputs: readonly PartEntry[];
  readonly window: Window;
}

export interface PlanOptions {
  readonly parts: Iterable<PartEntry>;
  readonly nowMs: number;
  /** How long a part has existed, as far as this process knows. */
  readonly ageMs: (part: PartEntry) => number;
  /** Merge everything that can be merged, without waiting for more parts. This includes today's parts, as if the day were over. */
  readonly eager: boolean;
  /** Parts that must be rewritten because they hold deleted samples, even if there is nothing to merge them with. */
  readonly mustRewrite: (part: PartEntry) => boolean;
  readonly bytesMax?: number;
  /** Number of inputs of one merge; unlimited by default. */
  readonly partsMax?: number;
  /** Memory that a part's index takes while it is written, and the limit for it. A merge that needs more writes several parts. */
  readonly indexBytesOf?: (part: PartEntry) => number;
  readonly indexBytesMax?: number;
}

/** The next merge, oldest window first; undefined if there is nothing to merge. */
export function planMerge(options: PlanOptions): MergePlan | undefined {
  const catalogMs = options.eager ? options.nowMs + dayMs + windowSettleMs : options.nowMs;
  for (const { window, parts } of groupByWindow(options.parts, catalogMs)) {
    const inputs = chooseInputs(parts, window, options);
    if (inputs.length > 0) return { inputs, window };
  }
  return undefined;
}

/** The next part that must be rewritten on its own, oldest window first. */
export function planRewrite(
  parts: Iterable<PartEntry>,
  nowMs: number,
  mustRewrite: (part: PartEntry) => boolean,
): MergePlan | undefined {
  for (const { window, parts: inWindow } of groupByWindow(parts, nowMs)) {
    const part = inWindow.find(mustRewrite);
    if (part) return { inputs: [part], window };
  }
  return undefined;
}

interface Group {
  readonly window: Window;
  readonly parts: PartEntry[];
}

/** Groups parts by the present catalog window of their time. A part whose own window is larger keeps that one (the clock went back). */
function groupByWindow(parts: Iterable<PartEntry>, nowMs: number): Group[] {
  const groups = new Map<string, Group>();
  for (const part of parts) {
    const current = catalogWindow(part.startMs, nowMs);
    const window = containsWindow(current, part) ? current : alignedWindow(part.startMs, part.level);
    const key = `${window.level}:${window.startMs}`;
    const group = groups.get(key);
    if (group) group.parts.push(part);
    else groups.set(key, { window, parts: [part] });
  }
  return [...groups.values()].sort((a, b) => a.window.startMs - b.window.startMs);
}

function chooseInputs(parts: readonly PartEntry[], window: Window, options: PlanOptions): PartEntry[] {
  const fits = (run: readonly PartEntry[]): boolean => fitsMerge(run, window, options);
  const sorted = parts.toSorted((a, b) => a.startMs - b.startMs || b.sizeBytes - a.sizeBytes || a.id - b.id);
  const lower = sorted.filter((part) => part.level < window.level);
  const whole = lower.length > 0 || options.eager ? fittingRun(sorted, fits) : [];
  if (whole.length > 1) return whole;
  const late = chooseLate(sorted, options, fits);
  if (late.length > 1) return late;
  return sorted.filter(options.mustRewrite).slice(0, 1);
}

/** Whether these parts may be merged into the window. The merge must leave fewer parts, or fewer parts of lower levels. */
function fitsMerge(run: readonly PartEntry[], window: Window, options: PlanOptions): boolean {
  const { bytesMax = mergeBytesMax, partsMax = Infinity, indexBytesOf, indexBytesMax = Infinity } = options;
  if (sizeOf(run) > bytesMax || run.length > partsMax) return false;
  const hasLower = run.some(({ level }) => level < window.level);
  return run.length === 1 || hasLower || !indexBytesOf || sum(run, indexBytesOf) <= indexBytesMax;
}

/** The first run of at least two adjacent parts that fit together. */
function fittingRun(parts: readonly PartEntry[], fits: (run: readonly PartEntry[]) => boolean): PartEntry[] {
  let run: PartEntry[] = [];
  for (const part of parts) {
    if (fits([...run, part])) {
      run.push(part);
      continue;
    }
    if (run.length > 1) return run;
    run = fits([part]) ? [part] : [];
  }
  return run.length > 1 ? run : [];
}

function chooseLate(
  parts: readonly PartEntry[],
  options: PlanOptions,
  fits: (run: readonly PartEntry[]) => boolean,
): PartEntry[] {
  if (parts.length < 2) return [];
  const bySize = parts.toSorted((a, b) => b.sizeBytes - a.sizeBytes || a.id - b.id);
  const main = present(bySize[0], 'largest part');
  const late = bySize.slice(1);
  const rested = late.some((part) => options.ageMs(part) >= lateRestMs);
  const intoMain = rested || sizeOf(late) >= lateShareMin * main.sizeBytes;
  if (intoMain && fits(bySize)) return bySize;
  return late.length >= latePartsMax ? fittingRun(late, fits) : [];
}

function sizeOf(parts: readonly PartEntry[]): number {
  return sum(parts, ({ sizeBytes }) => sizeBytes);
}

function sum(parts: readonly PartEntry[], of: (part: PartEntry) => number): number {
  return parts.reduce((total, part) => total + of(part), 0);
}
