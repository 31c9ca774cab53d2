// The proof of a time range. For a large store it takes hours, so it begins with the newest hour, which shows most mistakes, and goes
// backwards a day at a time. After an interruption, the newer part of the range stays proved.
import { dayMs, hourMs, minuteMs } from '../base/index.ts';
import type { Findings } from './findings.ts';
import { proveMetric } from './metric-proof.ts';
import type { Interval } from './side.ts';
import type { ProofSides } from './sides.ts';

const usualLengthMs = 30 * dayMs;
/** Newer samples may still be on their way to one of the sides. */
const lagMs = 10 * minuteMs;
/** A server that scrapes on has samples that no import has seen. A lack that ends within this time is taken for those. */
const recentMs = dayMs;

const floorTo = (timeMs: number, stepMs: number): number => Math.floor(timeMs / stepMs) * stepMs;

/** `asked` includes its end, and may be infinite. Only the default start keeps within the retention, which moves while the proof runs. */
export function rangeOf(asked: Interval, nowMs: number, retentionMs: number): Interval {
  const endMs = Number.isFinite(asked.endMs) ? Math.min(asked.endMs + 1, nowMs) : nowMs - lagMs;
  const usualMs = floorTo(Math.max(endMs - usualLengthMs, nowMs - retentionMs + 2 * hourMs), hourMs);
  return { startMs: Number.isFinite(asked.startMs) ? asked.startMs : usualMs, endMs };
}

/** The newest first. Each is whole hours of one day, or lies within an hour. */
export function* intervalsOf(range: Interval): Generator<Interval> {
  const firstHourMs = Math.ceil(range.startMs / hourMs) * hourMs;
  for (let endMs = range.endMs; endMs > range.startMs;) {
    const stepMs = range.endMs - endMs < hourMs ? hourMs : dayMs;
    const startMs = Math.max(floorTo(endMs - 1, stepMs), endMs > firstHourMs ? firstHourMs : range.startMs);
    yield { startMs, endMs };
    endMs = startMs;
  }
}

export class HistoryProof {
  readonly range: Interval;
  /** All from here to the end of the range has been asked. */
  finishedFromMs: number;
  /** The span of the hours that were compared by minimum and maximum. */
  downsampled: Interval | undefined;
  readonly #sides: ProofSides;
  readonly #findings: Findings;

  constructor(sides: ProofSides, findings: Findings, range: Interval) {
    this.#sides = sides;
    this.#findings = findings;
    this.range = range;
    this.finishedFromMs = range.endMs;
  }

  /** True if the only differences are samples that are missing near the end of the range. */
  get lacksOnlyNewest(): boolean {
    const { differences } = this.#findings;
    return differences.size > 0 && differences.keys().every((metric) => this.#goesOn(metric));
  }

  /** `onStep` gets the finished fraction of the range, after each metric and after each interval. */
  async run(onStep: (fraction: number) => void): Promise<void> {
    const findings = this.#findings;
    const fractionAt = (timeMs: number): number =>
      (this.range.endMs - timeMs) / (this.range.endMs - this.range.startMs);
    for (const interval of intervalsOf(this.range)) {
      const { startMs, endMs } = interval;
      const slices = await findings.attempt('The list of metrics', startMs, () => this.#sides.metrics(interval));
      for (const [at, slice] of slices?.entries() ?? []) {
        if (findings.earlyEnd !== undefined) return;
        if (!this.#goesOn(slice.metric)) continue;
        const outcome = await findings.attempt(slice.metric, startMs, () => proveMetric(this.#sides, slice));
        if (outcome?.hasSamples) findings.metrics.add(slice.metric);
        if (outcome?.difference) findings.add(slice.metric, outcome.difference);
        for (const hourStartMs of outcome?.downsampledHoursMs ?? []) this.#noteDownsampled(hourStartMs);
        onStep(fractionAt(endMs - ((endMs - startMs) * at) / (slices?.length ?? 1)));
      }
      if (findings.earlyEnd !== undefined) return;
      this.finishedFromMs = startMs;
      onStep(fractionAt(startMs));
    }
  }

  /** A metric ends at its first difference, unless a newer import would mend that. */
  #goesOn(metric: string): boolean {
    const difference = this.#findings.differences.get(metric);
    return !difference || (difference.isMissing === true && (difference.timeMs ?? 0) >= this.range.endMs - recentMs);
  }

  #noteDownsampled(startMs: number): void {
    this.downsampled = {
      startMs: Math.min(startMs, this.downsampled?.startMs ?? Infinity),
      endMs: Math.max(startMs + hourMs, this.downsampled?.endMs ?? -Infinity),
    };
  }
}
