// Decides which parts to merge next, from the catalog and the time only.
//
// Each window of the catalog (windows.ts) should hold one part. A window of two hours is merged once, when it has ended and is flushed.
// Until then only four generations of like size are merged, so that queries do not have to read too many. When small windows become
// part of a larger one, their parts are merged.
//
// Late parts are those that arrive after their window has got its main part. No part is rewritten for less than a tenth of its size, so
// small late parts are only merged with each other. The parts that stay in a window therefore shrink quickly in size, and are few.
import { dayMs, gib, minuteMs } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { alignedWindow, catalogWindow, containsWindow, type Window, windowSettleMs } from '../windows.ts';

/** Size limit of a merge. A larger one would delay deletes and retention for too long, and need twice its size on disk meanwhile. */
export const mergeBytesMax = 32 * gib;
/** A part is rewritten if this share of it is hidden, or if other parts add this much to it. */
export const changedShareMin = 0.1;
/** Small parts, and those of a window that is still being written, wait until there are this many. */
const waitingMax = 4;
/** Parts are of like size if one has at most this many times the samples of another. Four of them together are not like a fifth. */
const likeFactor = 3;
/** Senders usually deliver a sample within this time. */
const sendersLagMs = 2 * minuteMs;

export interface MergePlan {
  readonly inputs: readonly PartEntry[];
  readonly window: Window;
}

export interface PlanOptions {
  readonly parts: readonly PartEntry[];
  readonly nowMs: number;
  /** Merge everything that can be merged, without waiting for more parts. This includes today's parts, as if the day were over. */
  readonly eager: boolean;
  /** Parts that must be rewritten because of what is hidden in them, even if there is nothing to merge them with. */
  readonly mustRewrite: (part: PartEntry) => boolean;
  readonly bytesMax?: number;
  /** Number of inputs of one merge; unlimited by default. */
  readonly partsMax?: number;
  /** Memory that a part's index takes while it is written, and the limit for it. A merge that needs more writes several parts. */
  readonly indexBytesOf?: (part: PartEntry) => number;
  readonly indexBytesMax?: number;
}

/** The next merge; undefined if there is none. New windows go first: most queries read them, and their parts would pile up meanwhile. */
export function planMerge(options: PlanOptions): MergePlan | undefined {
  const catalogMs = options.eager ? options.nowMs + dayMs + windowSettleMs : options.nowMs;
  const flushedMs = options.eager ? Number.POSITIVE_INFINITY : flushedUntilMs(options.parts, options.nowMs);
  for (const { window, parts } of groupByWindow(options.parts, catalogMs)) {
    const inputs = chooseInputs(parts, window, window.level === 0 && window.endMs > flushedMs, options);
    if (inputs.length > 0) return { inputs, window };
  }
  return undefined;
}

/** The next part that must be rewritten on its own, newest window first. */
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

/** Samples before this time have left the head, unless they are late. Generations are flushed in order, so the newest sample shows it. */
function flushedUntilMs(parts: readonly PartEntry[], nowMs: number): number {
  const newestMs = parts.reduce((newest, { maxTimeMs }) => Math.max(newest, maxTimeMs), Number.NEGATIVE_INFINITY);
  return Math.max(Math.min(newestMs, nowMs) - sendersLagMs, nowMs - windowSettleMs);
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
  return [...groups.values()].sort((a, b) => b.window.startMs - a.window.startMs);
}

function chooseInputs(parts: readonly PartEntry[], window: Window, isOpen: boolean, options: PlanOptions): PartEntry[] {
  const fits = (run: readonly PartEntry[]): boolean => fitsMerge(run, window, options);
  const sorted = parts.toSorted((a, b) => a.startMs - b.startMs || b.sizeBytes - a.sizeBytes || a.id - b.id);
  const isGrown = sorted.some((part) => part.level < window.level);
  const whole = options.eager ? fittingRun(sorted, fits) : isGrown ? worthwhileRun(sorted, fits) : [];
  if (whole.length > 1) return whole;
  const late = isOpen ? fittingRun(chooseAlike(sorted), fits) : chooseLate(sorted, fits);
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

/** The same, without parts that would be rewritten for too little. */
function worthwhileRun(parts: readonly PartEntry[], fits: (run: readonly PartEntry[]) => boolean): PartEntry[] {
  for (let left = parts; ;) {
    const run = fittingRun(left, fits);
    const [largest, ...others] = bySize(run);
    if (!largest || isWorthwhile(largest, others)) return run;
    left = left.filter((part) => part !== largest);
  }
}

/** The smallest parts of like size, if there are enough of them. */
function chooseAlike(parts: readonly PartEntry[]): PartEntry[] {
  const sorted = parts.toSorted((a, b) => a.samplesCount - b.samplesCount);
  for (const [index, least] of sorted.entries()) {
    const alike = sorted.slice(index).filter(({ samplesCount }) => samplesCount <= likeFactor * least.samplesCount);
    if (alike.length >= waitingMax) return alike;
  }
  return [];
}

/** The largest part to which smaller ones add enough, with those. A window of a large node has several main parts. */
function chooseLate(parts: readonly PartEntry[], fits: (run: readonly PartEntry[]) => boolean): PartEntry[] {
  const sorted = bySize(parts);
  for (const [index, main] of sorted.entries()) {
    const smaller = sorted.slice(index + 1);
    const isSmall = main.sizeBytes < changedShareMin * (sorted[0]?.sizeBytes ?? 0);
    if (isSmall && smaller.length + 1 < waitingMax) break;
    const late: PartEntry[] = [];
    for (const part of smaller) if (fits([main, ...late, part])) late.push(part);
    if (isWorthwhile(main, late)) return [main, ...late];
  }
  return [];
}

function isWorthwhile(main: PartEntry, others: readonly PartEntry[]): boolean {
  return sizeOf(others) >= changedShareMin * main.sizeBytes;
}

/** Largest first. */
function bySize(parts: readonly PartEntry[]): PartEntry[] {
  return parts.toSorted((a, b) => b.sizeBytes - a.sizeBytes || a.id - b.id);
}

function sizeOf(parts: readonly PartEntry[]): number {
  return sum(parts, ({ sizeBytes }) => sizeBytes);
}

function sum(parts: readonly PartEntry[], of: (part: PartEntry) => number): number {
  return parts.reduce((total, part) => total + of(part), 0);
}
