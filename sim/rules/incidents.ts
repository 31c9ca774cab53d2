// What is true in a simulation of rules, and what queries see of it. The expressions are names, and their answers are scripted: instances
// that are down, a number that falls, and that number as it was recorded.
import { minuteMs, secondMs, type SeededRandom } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { type RuleQuery, type RuleSample, sinceName } from '../../src/rules/index.ts';
import type { Sight } from './site.ts';

export const offsetMs = 30 * secondMs;
export const tenant = 'shop';
/** An evaluation of a slow group takes up to so many intervals. */
export const slowIntervalsMax = 5;

/** They differ only in the labels that a node gives a meaning of its own. */
export const instances: readonly Labels[] = [
  Labels.of({ tenant: 'anna', __replica__: 'a' }),
  Labels.of({ tenant: 'anna', __replica__: 'b' }),
  Labels.of({ tenant: 'bert', __replica__: 'a' }),
];

/** Durations are in intervals. The expression of each is its name, and gives the instances that are down. */
export const alertRules = [
  { name: 'Down', forCount: 3, keepCount: 0 },
  { name: 'Kept', forCount: 0, keepCount: 4 },
] as const;
export type ScriptedRule = (typeof alertRules)[number];

export function groupText(intervalMs: number): string {
  const [down, kept] = alertRules.map(({ name, forCount, keepCount }) => ({
    alert: name,
    expr: name,
    for: `${forCount * intervalMs}ms`,
    keep_firing_for: `${keepCount * intervalMs}ms`,
    annotations: { summary: '{{ $labels.tenant }} has {{ $value }}' },
  }));
  const rules = [{ record: 'first', expr: 'number' }, down, { record: 'second', expr: 'first' }, kept];
  return JSON.stringify({ name: 'g', interval: `${intervalMs}ms`, rules });
}

export const named = (name: string): Labels => Labels.of({ __name__: name });
/** It falls, so a result from old samples is too large, and stays. */
export const numberAt = (timeMs: number): number => 2e9 - timeMs / secondMs;

export interface IncidentTerms {
  readonly intervalMs: number;
  /** From then on nothing changes, fails or is slow. */
  readonly quietFromMs: number;
  readonly isSlow: boolean;
}

/** Samples from `fromMs` on arrive only at `untilMs`, and then four times as fast as they were taken. */
interface SenderBacklog {
  readonly fromMs: number;
  readonly untilMs: number;
  /** Whether queries get the last sample that has arrived, or nothing. */
  readonly looksBack: boolean;
}

/** What an alerting rule was told of a slot. */
export interface Answer {
  readonly name: string;
  readonly slotMs: number;
  readonly atMs: number;
  readonly mayLackSamples: boolean;
  /** The instances that it lacks, although they were down. */
  readonly overlooked: readonly number[];
}

export class Incidents {
  readonly terms: IncidentTerms;
  backlog: SenderBacklog = { fromMs: 0, untilMs: 0, looksBack: false };
  /** In time order. */
  readonly answers: Answer[] = [];
  readonly #random: SeededRandom;
  readonly #nowMs: () => number;
  /** By instance: the times at which it goes down, comes up, goes down, … */
  readonly #turnsMs: number[][];

  constructor(random: SeededRandom, nowMs: () => number, terms: IncidentTerms) {
    const { intervalMs, quietFromMs } = terms;
    this.terms = terms;
    this.#random = random;
    this.#nowMs = nowMs;
    // Peaks that are shorter than `for`, and incidents that outlast an expiry in Alertmanager.
    const lengthMs = (): number => intervalMs / 2 + random.below(([2, 4, 18, 40][random.below(4)] ?? 0) * intervalMs);
    this.#turnsMs = instances.map(() => {
      const turnsMs: number[] = [];
      for (let ms = nowMs() + random.below(minuteMs); ms < quietFromMs; ms += lengthMs()) turnsMs.push(ms);
      return turnsMs;
    });
  }

  /** Whether the instance is down in the samples that a slot reads. */
  isDown(instance: number, slotMs: number): boolean {
    return ((this.#turnsMs[instance] ?? []).findLastIndex((ms) => ms <= slotMs - offsetMs) + 1) % 2 === 1;
  }

  /** The expression of one alert fails in some slots, on every node. A slow group might meet only those. */
  fails(name: string, slotMs: number): boolean {
    const { intervalMs, quietFromMs, isSlow } = this.terms;
    return name === 'Down' && !isSlow && slotMs < quietFromMs && Math.floor(slotMs / intervalMs) % 7 === 3;
  }

  durationMsOf({ text }: RuleQuery): number {
    const { intervalMs, quietFromMs, isSlow } = this.terms;
    if (!isSlow || this.#nowMs() >= quietFromMs || (text !== 'number' && text !== 'first')) return 0;
    return this.#random.below(6) === 0 ? 0 : this.#random.below((slowIntervalsMax * intervalMs) / 2);
  }

  answer({ text, timeMs }: RuleQuery, sight: Sight): readonly RuleSample[] | Error {
    const slotMs = timeMs + offsetMs;
    if (text === 'first') return sight.read({ labels: named('first'), fromMs: timeMs, toMs: timeMs });
    // No rule has moved, so none finds alerts of another.
    if (text.includes(sinceName)) return [];
    if (this.fails(text, slotMs)) return new Error('many-to-many matching not allowed');
    const { fromMs, untilMs, looksBack } = this.backlog;
    const arrivedMs = fromMs + 4 * Math.max(0, this.#nowMs() - untilMs);
    // A query can do without the last scrape. An outage between two slots leaves no trace that a node could find.
    const isBehind = timeMs - this.terms.intervalMs - 5 * secondMs > arrivedMs;
    const readMs = isBehind ? arrivedMs : timeMs;
    const isSeen = (labels: Labels): boolean => sight.hears(labels) && (looksBack || !isBehind);
    if (text === 'number')
      return isSeen(named(text)) ? [{ labels: Labels.empty, timeMs, value: numberAt(readMs) }] : [];
    const overlooked: number[] = [];
    this.answers.push({ name: text, slotMs, atMs: this.#nowMs(), mayLackSamples: sight.mayLackSamples, overlooked });
    return instances.flatMap((labels, index) => {
      const isLeftOut = sight.mayLackSamples && this.#random.below(3) === 0;
      if (this.isDown(index, readMs + offsetMs) && isSeen(labels) && !isLeftOut) return { labels, timeMs, value: 1 };
      if (this.isDown(index, slotMs)) overlooked.push(index);
      return [];
    });
  }
}
