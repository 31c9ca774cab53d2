// Arithmetic of spans and their totals.
import { dayMs, windowMs } from '../base/index.ts';
import { type Digest, liesIn, type HalfOpenRange } from '../model/index.ts';
import type { SpanTotals } from './contracts.ts';

export const noSamples: Digest = { samplesCount: 0, sum: 0n };
export const noTotals: SpanTotals = { all: noSamples, own: noSamples, rules: noSamples };

export function addDigests(a: Digest, b: Digest): Digest {
  return { samplesCount: a.samplesCount + b.samplesCount, sum: BigInt.asUintN(128, a.sum + b.sum) };
}

export function addTotals(a: SpanTotals | undefined, b: SpanTotals | undefined): SpanTotals | undefined {
  if (!a || !b) return undefined;
  const rules = a.rules && b.rules && { rules: addDigests(a.rules, b.rules) };
  return { all: addDigests(a.all, b.all), own: addDigests(a.own, b.own), ...rules };
}

export const timesDigest = ({ samplesCount, sum }: Digest, count: number): Digest => ({
  samplesCount: samplesCount * count,
  sum: BigInt.asUintN(128, sum * BigInt(count)),
});

export const subtractDigests = (a: Digest, b: Digest): Digest =>
  addDigests(a, { samplesCount: -b.samplesCount, sum: -b.sum });

export const areEqualDigests = (a: Digest, b: Digest): boolean => a.samplesCount === b.samplesCount && a.sum === b.sum;

export const lengthOf = ({ startMs, endMs }: HalfOpenRange): number => endMs - startMs;

export const overlapMs = (a: HalfOpenRange, b: HalfOpenRange): number =>
  Math.max(0, Math.min(a.endMs, b.endMs) - Math.max(a.startMs, b.startMs));

/** The spans of this width that overlap `span`, the newest first. */
export function spansOver({ startMs, endMs }: HalfOpenRange, widthMs: number): HalfOpenRange[] {
  const spans: HalfOpenRange[] = [];
  for (let fromMs = Math.floor(startMs / widthMs) * widthMs; fromMs < endMs; fromMs += widthMs) {
    spans.push({ startMs: fromMs, endMs: fromMs + widthMs });
  }
  return spans.reverse();
}

/** Those of the windows that lie in no other, each once, the newest first. */
export function outermost(windows: readonly HalfOpenRange[]): HalfOpenRange[] {
  const spans: HalfOpenRange[] = [];
  for (const { startMs, endMs } of windows.toSorted((a, b) => b.endMs - a.endMs || a.startMs - b.startMs)) {
    const last = spans.at(-1);
    if (!last || !liesIn({ startMs, endMs }, last)) spans.push({ startMs, endMs });
  }
  return spans;
}

/** 2026-12-24, or 2026-12-24T14 for two hours. UTC. */
export function spanName(span: HalfOpenRange): string {
  const [day = '', time = ''] = new Date(span.startMs).toISOString().split('T');
  return lengthOf(span) < dayMs ? `${day}T${time.slice(0, 2)}` : day;
}

/** Spans that touch each other as one, the oldest first. They must not overlap. */
export function joined(spans: readonly HalfOpenRange[]): HalfOpenRange[] {
  const ranges: { startMs: number; endMs: number }[] = [];
  for (const { startMs, endMs } of spans.toSorted((a, b) => a.startMs - b.startMs)) {
    const last = ranges.at(-1);
    if (last?.endMs === startMs) last.endMs = endMs;
    else ranges.push({ startMs, endMs });
  }
  return ranges;
}

/** For messages: `2026-12-24`, or `3 days from 2026-12-01 to 2026-12-24`. */
export function daysText(days: readonly HalfOpenRange[]): string {
  const names = days.map(spanName).sort();
  return names.length > 1 ? `${names.length} days from ${names[0]} to ${names.at(-1)}` : names.join();
}

/** The spans in which a backup keeps a window, the newest first: days that have ended, and otherwise two hours. */
export function savedSpansOver(window: HalfOpenRange, nowMs: number): HalfOpenRange[] {
  return spansOver(window, dayMs).flatMap((day) =>
    day.endMs <= nowMs ? day : spansOver(day, windowMs).filter((span) => liesIn(span, window)),
  );
}
