// Finds conflicts: samples that a client has sent with another value than the series already has at their timestamp. The merge order keeps
// one value, so the other is lost although it was acknowledged. Usually two senders use the same labels. A counter and the log say so.
//
// It looks only at the generation that accepts writes, and only at rows that were not in time order, so ordinary writes cost nothing. A
// delete ends the generation before its range is written again, so corrections are no conflicts. If many rows are late, it examines only
// some: the count is a lower bound.
import { hasCode, minuteMs, secondMs } from '../../base/index.ts';
import {
  compareValueBits,
  decodeLabels,
  isRuleState,
  kindOf,
  SampleBuffer,
  valueKindLabel,
} from '../../model/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import type { Generation } from '../head/generations.ts';

/** Work is counted in samples that are compared. Decoding the chunks of a row costs as much as this many. */
const rowWork = 50;
/** About 1 % of a processor, and as much as is saved up in ten seconds. */
const workPerSecond = 100_000;
const workSavedMax = 10 * workPerSecond;
/** The log gets one line a minute for each of so many metrics. */
const metricsLoggedMax = 10;

/** Two samples of `#stored`, by their indexes. */
type Conflict = readonly [number, number];

export class Conflicts {
  /** Timestamps at which a write has met another value, since the start. */
  total = 0;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #stored = new SampleBuffer();
  #workLeft = workSavedMax;
  #creditedMs: number;
  readonly #loggedMetrics = new Set<string>();
  #loggedSinceMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
    this.#creditedMs = clock.monotonicMs();
  }

  /** Examines rows of the staged batch, which has just been appended to the generation. */
  examine(generation: Generation, lateRows: Uint32Array): void {
    const nowMs = this.#clock.monotonicMs();
    this.#workLeft = Math.min(workSavedMax, this.#workLeft + ((nowMs - this.#creditedMs) / secondMs) * workPerSecond);
    this.#creditedMs = nowMs;
    try {
      for (let i = 0; i < lateRows.length && this.#workLeft > 0; i++)
        this.#examineRow(generation, lateRows[i] as number, nowMs);
    } catch (error) {
      // Queries have taken all scratch memory. The write has succeeded all the same.
      if (!hasCode(error, 'HEAD_MEMORY_FULL')) throw error;
    }
  }

  #examineRow({ live: { head, reader }, slot }: Generation, row: number, nowMs: number): void {
    const { refs, samplesEnd, timestampsMs } = head.staged;
    const ref = refs[row] as number;
    const sentMs = Float64Array.from(timestampsMs.subarray(samplesEnd[row - 1] ?? 0, samplesEnd[row]), Number).sort();
    const stored = this.#stored;
    stored.clear();
    reader.readUnmerged(slot, ref, sentMs[0] as number, sentMs.at(-1) as number, stored);
    this.#workLeft -= rowWork + sentMs.length + stored.count;
    const conflicts = conflictsAt(sentMs, stored);
    const [first] = conflicts;
    if (!first) return;
    this.#workLeft -= rowWork;
    const labels = decodeLabels(reader.labelBytes(ref));
    const kind = kindOf(labels);
    // Several sets of exemplars at one timestamp are usual, and start timestamps differ only together with their samples.
    if (kind === 'exemplar' || kind === 'start') return;
    // Rules replace their state by a larger value on purpose.
    if (isRuleState(labels)) return;
    this.total += conflicts.length;
    if (!this.#mayLog(labels.metricName, nowMs)) return;
    this.#log.warn('samples-conflict', {
      series: String(labels.without(valueKindLabel)),
      timestampMs: stored.timestampsMs[first[0]],
      values: kind === 'histogram' ? 'two histograms' : first.map((index) => stored.values[index]).join(' and '),
      remedy: 'only one value is kept. If two senders have these labels, give each a label of its own',
    });
  }

  #mayLog(metric: string, nowMs: number): boolean {
    if (nowMs - this.#loggedSinceMs >= minuteMs) {
      this.#loggedSinceMs = nowMs;
      this.#loggedMetrics.clear();
    }
    if (this.#loggedMetrics.has(metric) || this.#loggedMetrics.size >= metricsLoggedMax) return false;
    this.#loggedMetrics.add(metric);
    return true;
  }
}

/** One for each of these timestamps that has different values. A stale marker is no value: it only says that a sender has none. */
function conflictsAt(timesMs: Float64Array, stored: SampleBuffer): Conflict[] {
  const { timestampsMs, valueHalves } = stored;
  const bitsOf = (index: number): [number, number] => [
    valueHalves[2 * index + 1] as number,
    valueHalves[2 * index] as number,
  ];
  const firstAt = new Map<number, number>();
  const conflicts = new Map<number, Conflict>();
  for (let i = 0; i < stored.count; i++) {
    if (stored.isStale(i)) continue;
    const timeMs = timestampsMs[i] as number;
    const first = firstAt.get(timeMs);
    if (first === undefined) firstAt.set(timeMs, i);
    else if (compareValueBits(...bitsOf(first), ...bitsOf(i)) !== 0) conflicts.set(timeMs, [first, i]);
  }
  return conflicts.size === 0
    ? []
    : [...new Set(timesMs)].map((timeMs) => conflicts.get(timeMs)).filter((each) => each !== undefined);
}
