// What is true in a simulation of rules, and the promises that follow from it. The expressions are names, and their answers are scripted:
// instances that are down, a number that depends on the time, and that number as it was recorded.
import { minuteMs, secondMs, type SeededRandom } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import {
  type AlertNotice,
  markName,
  type RuleQuery,
  type RuleSample,
  sinceName,
  slotName,
} from '../../src/rules/index.ts';
import type { Sight, Site } from './site.ts';

export const intervalMs = 10 * secondMs;
const offsetMs = 30 * secondMs;
const forMs = 30 * secondMs;
const instances = ['a', 'b', 'c'];

export const groupText = `name: g
interval: 10s
rules:
  - {record: first, expr: number}
  - {alert: Down, expr: down, for: 30s, annotations: {summary: '{{ $labels.instance }} is down'}}
  - {record: second, expr: first}
`;

const named = (name: string, others: Readonly<Record<string, string>> = {}): Labels =>
  Labels.of({ __name__: name, ...others });
const numberAt = (timeMs: number): number => (timeMs / secondMs) % 1000;

export class Incidents {
  readonly violations: string[] = [];
  noticesCount = 0;
  /** Samples from `fromMs` on arrive only at `untilMs`, and then four times as fast as they were taken. */
  backlog = { fromMs: 0, untilMs: 0 };
  readonly #random: SeededRandom;
  readonly #nowMs: () => number;
  readonly #quietFromMs: number;
  /** By instance: the times at which it goes down, comes up, goes down, … */
  readonly #turnsMs = new Map<string, number[]>();
  /** What an Alertmanager would hold. */
  readonly #held = new Map<string, AlertNotice>();
  /** Instance and time, for each instance that was down and was missing from an incomplete answer. */
  readonly #overlooked = new Set<string>();

  constructor(random: SeededRandom, nowMs: () => number, durationMs: number) {
    this.#random = random;
    this.#nowMs = nowMs;
    this.#quietFromMs = nowMs() + durationMs;
    for (const instance of instances) {
      const turnsMs: number[] = [];
      for (
        let ms = nowMs() + random.below(minuteMs);
        ms < this.#quietFromMs;
        ms += 5 * secondMs + random.below(3 * minuteMs)
      )
        turnsMs.push(ms);
      this.#turnsMs.set(instance, turnsMs);
    }
  }

  #isDown(instance: string, timeMs: number): boolean {
    return (this.#turnsMs.get(instance) ?? []).filter((ms) => ms <= timeMs).length % 2 === 1;
  }

  #staysDown(instance: string, fromMs: number, toMs: number): boolean {
    return this.#isDown(instance, fromMs) && !this.#turnsMs.get(instance)?.some((ms) => ms > fromMs && ms <= toMs);
  }

  /** The expression of the alert fails at some times, on every node. */
  #fails(timeMs: number): boolean {
    return timeMs < this.#quietFromMs && Math.floor(timeMs / intervalMs) % 7 === 3;
  }

  #fail(what: string): void {
    this.violations.push(what);
  }

  answer({ text, timeMs }: RuleQuery, sight: Sight): readonly RuleSample[] | Error {
    if (text === 'first') return sight.read({ labels: named('first'), fromMs: timeMs, toMs: timeMs });
    if (text === 'down' && this.#fails(timeMs)) return new Error('many-to-many matching not allowed');
    // A query looks back, so it can do without the last seconds.
    const neededMs = timeMs - 15 * secondMs;
    const { fromMs, untilMs } = this.backlog;
    if (neededMs > fromMs && this.#nowMs() < untilMs + (neededMs - fromMs) / 4) return [];
    if (text === 'number')
      return sight.hears(named(text)) ? [{ labels: Labels.empty, timeMs, value: numberAt(timeMs) }] : [];
    const down = instances
      .filter((instance) => this.#isDown(instance, timeMs))
      .map((instance) => named(text, { instance }));
    const seen = down.filter((labels) => sight.hears(labels) && !(sight.isDoubtful && this.#random.below(3) === 0));
    for (const labels of down) if (!seen.includes(labels)) this.#overlooked.add(`${labels.get('instance')} ${timeMs}`);
    return seen.map((labels) => ({ labels, timeMs, value: 1 }));
  }

  notified(notices: readonly AlertNotice[]): void {
    for (const notice of notices) {
      this.noticesCount++;
      const instance = notice.labels.get('instance');
      const last = this.#held.get(instance);
      const isEnd = (each: AlertNotice): boolean => each.endsAtMs <= this.#nowMs();
      if (isEnd(notice) && this.#isDown(instance, notice.endsAtMs - offsetMs))
        this.#fail(`${instance} resolves early, at ${notice.endsAtMs}`);
      if (
        !isEnd(notice) &&
        last &&
        isEnd(last) &&
        notice.endsAtMs - 4 * minuteMs < last.endsAtMs - intervalMs &&
        last.startsAtMs === notice.startsAtMs
      ) {
        if (!this.#isDown(instance, this.#nowMs() - offsetMs))
          this.#fail(`a late message fires ${instance} again, at ${this.#nowMs()}`);
      }
      this.#held.set(instance, notice);
    }
  }

  /** To be called now and then while a majority works. */
  checkHeld(): void {
    const nowMs = this.#nowMs();
    for (const [instance, { startsAtMs, endsAtMs }] of this.#held) {
      if (endsAtMs <= nowMs && this.#staysDown(instance, startsAtMs - offsetMs, nowMs))
        this.#fail(`${instance} has expired at ${endsAtMs}`);
    }
  }

  /** Returns the number of slots. `hadOutage`: alerting rules may have missed some. */
  checkEnd(site: Site, hadOutage: boolean): number {
    const nowMs = this.#nowMs();
    const at = (labels: Labels, timeMs: number): RuleSample[] => site.read({ labels, fromMs: timeMs, toMs: timeMs });
    const [first] = site.read({ labels: named(slotName), fromMs: 0, toMs: nowMs });
    const since = new Map<string, RuleSample>();
    let slotsCount = 0;
    for (
      let timeMs = (first?.timeMs ?? nowMs) - offsetMs;
      timeMs < nowMs - 2 * minuteMs;
      timeMs += intervalMs, slotsCount++
    ) {
      for (const name of ['first', 'second']) {
        const values = at(named(name), timeMs).map(({ value }) => value);
        if (values.join() !== String(numberAt(timeMs))) this.#fail(`${name} has [${values.join()}] at ${timeMs}`);
      }
      const isMarked = at(named(markName), timeMs).length === 3;
      if (!isMarked && !hadOutage && !this.#fails(timeMs)) this.#fail(`the alert was not evaluated at ${timeMs}`);
      for (const instance of isMarked ? instances : []) {
        const [now] = at(named(sinceName, { instance }), timeMs);
        const before = since.get(instance);
        // A pending alert whose results stay missing can't be told from one that has ended.
        const wasMissing = (activeMs: number): boolean =>
          Array.from({ length: forMs / intervalMs + 1 }, (_, i) => activeMs + i * intervalMs).some((ms) =>
            this.#overlooked.has(`${instance} ${ms}`),
          );
        if (
          before &&
          !wasMissing(-before.value * secondMs - offsetMs) &&
          this.#staysDown(instance, -before.value * secondMs - offsetMs, timeMs) &&
          (now?.value ?? -Infinity) < before.value
        ) {
          this.#fail(`for of ${instance} begins again at ${timeMs}`);
        }
        // A node may write the beginning of an alert and die before its mark. If the next node overlooks it, the alert has not begun.
        const isUnconfirmed =
          now?.value === -(timeMs + offsetMs) / secondMs && this.#overlooked.has(`${instance} ${timeMs}`);
        if (now && !isUnconfirmed) since.set(instance, now);
        else since.delete(instance);
      }
    }
    if (slotsCount === 0) this.#fail('no slot was evaluated');
    for (const instance of instances) {
      const { endsAtMs = 0, annotations = [] } = this.#held.get(instance) ?? {};
      const isFiring = endsAtMs > nowMs && annotations.join() === `summary,${instance} is down`;
      if (isFiring !== this.#staysDown(instance, nowMs - offsetMs - forMs, nowMs))
        this.#fail(`${instance} ends as ${isFiring ? 'firing' : 'resolved'}`);
    }
    return slotsCount;
  }
}
