// Compares what a simulation of rules has stored and sent with one ideal Prometheus.
//
// Like Prometheus, a slow group skips slots. A slot *counts* for a rule if its completion was stored before anybody began a later one; a
// check of its own says that enough slots count. A slot that an owner has evaluated beside another one, or did not finish, may count.
// So each alert lies between two readings: the *least* has such slots only where the condition is false, the *most* where it is true.
// Without such slots the two are equal. Every tolerance is stated under "When something fails" in docs/operating/rules.md.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { type AlertNotice, slotName } from '../../src/rules/index.ts';
import { type Episode, idealEpisodes, never, type Truth } from './ideal.ts';
import {
  alertRules,
  type Answer,
  type Incidents,
  instances,
  named,
  numberAt,
  offsetMs,
  type ScriptedRule,
  slowIntervalsMax,
  tenant,
} from './incidents.ts';
import type { Site } from './site.ts';

export interface Outage {
  readonly fromMs: number;
  readonly untilMs: number;
}

export type SentNotice = AlertNotice & { readonly atMs: number };

export interface StoredCompletion {
  /** Of the rule. */
  readonly name: string | undefined;
  readonly slotMs: number;
  readonly atMs: number;
}

export interface RuleHistory {
  readonly incidents: Incidents;
  readonly site: Site;
  readonly outages: readonly Outage[];
  /** The slots that an owner has begun while it could not write. */
  readonly failedMs: readonly number[];
  /** When a fault has struck. */
  readonly faultsMs: readonly number[];
  readonly sent: readonly SentNotice[];
  readonly completions: readonly StoredCompletion[];
  /** Those that a node has looked for while their stores were out of its reach. */
  readonly hidden: readonly StoredCompletion[];
  readonly endMs: number;
}

/** One alert: what the ideal Prometheus makes of it, and what was sent. */
interface CheckedAlert {
  readonly forMs: number;
  readonly summary: string;
  readonly least: readonly Episode[];
  readonly most: readonly Episode[];
  /** The slots at which a pending alert must end. */
  readonly falseMs: readonly number[];
  /** The answers that lack it, although its condition was true. */
  readonly lacking: readonly Answer[];
  readonly notices: readonly SentNotice[];
  isTrue(slotMs: number): boolean;
  /** When the first completion of a slot was stored. */
  storedAtMs(slotMs: number): number;
  /** Whether samples may be missing at this slot. */
  isKept(slotMs: number): boolean;
  fail(what: string): void;
}

/** A shorter one is not taken for an outage. */
const outageMsMin = 30 * secondMs;
/** An owner that takes over in the recovery after an outage goes on with it for this long. */
const sharedRecoveryMs = 270 * secondMs;

const ascending = (timesMs: Iterable<number>): number[] => [...new Set(timesMs)].sort((a, b) => a - b);

export class RuleChecker {
  readonly violations: string[] = [];
  /** All that are old enough to have their results. */
  readonly slotsMs: number[] = [];
  readonly #history: RuleHistory;
  readonly #intervalMs: number;
  /** With the failed slots. */
  readonly #outages: readonly Outage[];
  /** From a slot to its last message. In a slow group: the evaluation before, one that was nearly done, and that of the next owner. */
  readonly #lateMs: number;

  constructor(history: RuleHistory) {
    const { intervalMs, isSlow } = history.incidents.terms;
    this.#history = history;
    this.#intervalMs = intervalMs;
    this.#lateMs = minuteMs + (isSlow ? 3 * slowIntervalsMax * intervalMs : 0);
    this.#outages = [...history.outages, ...history.failedMs.map((ms) => ({ fromMs: ms, untilMs: ms }))];
    const [first] = history.site.read({ labels: named(slotName), fromMs: 0, toMs: history.endMs });
    // Owners that start together may begin with the first slot and the second at once.
    for (let ms = (first?.timeMs ?? never) + intervalMs; ms < history.endMs - 2 * minuteMs; ms += intervalMs)
      this.slotsMs.push(ms);
  }

  check(): void {
    const { sent, site } = this.#history;
    if (this.slotsMs.length === 0) this.violations.push('no slot was evaluated');
    for (const slotMs of this.slotsMs) {
      const timeMs = slotMs - offsetMs;
      for (const name of ['first', 'second']) {
        const values = site.read({ labels: named(name), fromMs: timeMs, toMs: timeMs }).map(({ value }) => value);
        if (values.join() !== String(numberAt(timeMs)))
          this.violations.push(`${name} has [${values.join()}] at ${slotMs}`);
      }
    }
    const unknown = new Set(sent);
    for (const alert of alertRules.flatMap((rule) => this.#alertsOf(rule))) {
      for (const notice of alert.notices) {
        unknown.delete(notice);
        this.#checkStart(alert, notice);
        this.#checkNotice(alert, notice);
      }
      this.#checkHeld(alert);
    }
    for (const { labels } of unknown) this.violations.push(`${labels.toString()} is no alert of Prometheus`);
  }

  #alertsOf({ name, forCount, keepCount }: ScriptedRule): CheckedAlert[] {
    const { incidents, sent, completions, hidden, outages } = this.#history;
    const answers = incidents.answers.filter((answer) => answer.name === name);
    const countedMs = this.#countedSlots(name, answers);
    const askedMs = ascending(answers.map(({ slotMs }) => slotMs));
    // The time of an outage counts towards `for` only where the samples agree.
    const missedMs = this.slotsMs.filter(
      (ms) =>
        !incidents.fails(name, ms) &&
        outages.some(
          ({ fromMs, untilMs }) => untilMs - fromMs > outageMsMin + this.#intervalMs && ms > fromMs && ms < untilMs,
        ),
    );
    const isKept = (slotMs: number): boolean =>
      this.#isAfterOutage(slotMs, 2, sharedRecoveryMs) ||
      answers.some((each) => each.slotMs === slotMs && each.mayLackSamples) ||
      hidden.some((completion) => completion.name === name && completion.slotMs === slotMs);
    const durations = { forMs: forCount * this.#intervalMs, keepMs: keepCount * this.#intervalMs };
    return instances.map((own, instance) => {
      const labels = own.with('alertname', name).with('exported_tenant', own.get('tenant')).with('tenant', tenant);
      const isTrue = (slotMs: number): boolean => incidents.isDown(instance, slotMs);
      const lacking = answers.filter(({ overlooked }) => overlooked.includes(instance));
      const truthAt = (slotMs: number): Truth => (isTrue(slotMs) ? 'true' : 'false');
      const worstAt = (slotMs: number): Truth => {
        const last = lacking.findLast((answer) => answer.slotMs === slotMs);
        if (!last) return truthAt(slotMs);
        return answers.some((each) => each.slotMs > slotMs && each.atMs <= last.atMs) ? 'still missing' : 'missing';
      };
      const leastMs = askedMs.filter((ms) => countedMs.includes(ms) || worstAt(ms) !== 'true');
      const mostMs = askedMs.filter((ms) => countedMs.includes(ms) || isTrue(ms));
      return {
        forMs: durations.forMs,
        summary: `${own.get('tenant')} has 1`,
        least: idealEpisodes({ ...durations, slotsMs: leastMs, truthAt: worstAt, isKept: () => false }),
        most: idealEpisodes({ ...durations, slotsMs: mostMs, truthAt, isKept }),
        falseMs: [...countedMs, ...missedMs].filter((ms) => !isTrue(ms)),
        lacking,
        isKept,
        storedAtMs: (slotMs) =>
          completions.find((completion) => completion.name === name && completion.slotMs === slotMs)?.atMs ?? never,
        notices: sent.filter((notice) => notice.labels.equals(labels)),
        isTrue,
        fail: (what) => void this.violations.push(`${labels.toString()} ${what}`),
      };
    });
  }

  /** Whether a time lies in an outage, or in the time after it that `factor` of its length and `moreMs` make. */
  #isAfterOutage(atMs: number, factor: number, moreMs: number): boolean {
    return this.#outages.some(({ fromMs, untilMs }) => {
      // A node measures it from the last slot that it knows of, until it works again.
      const measuredMs = untilMs - fromMs + minuteMs;
      return atMs >= fromMs - this.#lateMs && atMs <= untilMs + minuteMs + factor * measuredMs + moreMs;
    });
  }

  #countedSlots(name: string, answers: readonly Answer[]): number[] {
    const { incidents, completions, hidden } = this.#history;
    const timelyMs = completions
      .filter((completion) => completion.name === name)
      .filter(
        (completion) => !answers.some(({ slotMs, atMs }) => slotMs > completion.slotMs && atMs <= completion.atMs),
      )
      .map(({ slotMs }) => slotMs);
    const skippedMsMax = incidents.terms.isSlow ? this.#lateMs : 0;
    for (const slotMs of this.slotsMs) {
      const isCovered = timelyMs.some((ms) => ms >= slotMs && ms <= slotMs + skippedMsMax);
      if (!isCovered && !incidents.fails(name, slotMs) && !this.#isAfterOutage(slotMs, 0.5, this.#lateMs))
        this.violations.push(`${name} was not evaluated at ${slotMs}`);
    }
    // Such a slot was evaluated, but a later one may not build on it.
    return timelyMs.filter((ms) => !hidden.some((each) => each.name === name && each.slotMs === ms));
  }

  /** `for` has passed, and has not begun again. */
  #checkStart(alert: CheckedAlert, { startsAtMs }: SentNotice): void {
    const { forMs, least, falseMs, isTrue, fail } = alert;
    const sinceMs = startsAtMs - forMs;
    if (!isTrue(sinceMs) || falseMs.some((ms) => ms >= sinceMs && ms <= startsAtMs))
      fail(`is invented: it starts at ${startsAtMs}`);
    const earlier = least.find(({ activeAtMs, resolvedMs }) => activeAtMs < sinceMs && sinceMs < resolvedMs);
    if (earlier) fail(`begins \`for\` again: it is active since ${sinceMs}, not ${earlier.activeAtMs}`);
  }

  #checkNotice(alert: CheckedAlert, { atMs, endsAtMs, annotations }: SentNotice): void {
    const { summary, least, most, lacking, fail } = alert;
    // If the samples of its last sighting are out of reach, an alert has no value.
    const isBare = annotations[0]?.[1] === summary.replace('1', 'NaN') && lacking.some((each) => each.atMs <= atMs);
    if (annotations[0]?.[1] !== summary && !isBare) fail(`has the annotations [${annotations.join()}] at ${atMs}`);
    if (endsAtMs > atMs) {
      if (!most.some(({ firedMs, resolvedMs }) => firedMs <= atMs && atMs < alert.storedAtMs(resolvedMs) + secondMs))
        fail(`still fires at ${atMs}`);
      return;
    }
    if (least.some(({ firedMs, resolvedMs }) => firedMs <= endsAtMs && endsAtMs < resolvedMs))
      fail(`resolves early, at ${endsAtMs}`);
  }

  /** What an Alertmanager would hold. */
  #checkHeld({ least, notices, isKept, storedAtMs, fail }: CheckedAlert): void {
    const { endMs, faultsMs } = this.#history;
    for (const [index, { atMs, endsAtMs, startsAtMs }] of notices.entries()) {
      const next = notices[index + 1];
      if (endsAtMs <= atMs) {
        const isOld =
          next && next.endsAtMs > next.atMs && next.startsAtMs === startsAtMs && next.atMs > atMs + secondMs;
        if (isOld && !isKept(endsAtMs)) fail(`is fired again by a late message, at ${next.atMs}`);
      } else if (endsAtMs < (next?.atMs ?? endMs) && !this.#isAfterOutage(endsAtMs, 0, this.#lateMs)) {
        if (least.some(({ firedMs, resolvedMs }) => firedMs <= atMs && endsAtMs < resolvedMs))
          fail(`has expired at ${endsAtMs}`);
      }
    }
    for (const { firedMs, resolvedMs } of least.filter((each) => each.firedMs < never)) {
      const isSent = notices.some(
        ({ atMs, endsAtMs }) => atMs <= firedMs + this.#lateMs && endsAtMs > Math.max(atMs, firedMs),
      );
      // Its owner was lost between storing and sending it, and the next one has found it ended.
      const isOnlyResolved =
        faultsMs.some((ms) => Math.abs(ms - storedAtMs(firedMs)) < secondMs) &&
        notices.some(({ endsAtMs }) => endsAtMs === resolvedMs);
      if (!isSent && !isOnlyResolved && !this.#isAfterOutage(firedMs, 0, 0)) fail(`is lost: it fires at ${firedMs}`);
    }
    const isHeld = (notices.at(-1)?.endsAtMs ?? 0) > endMs;
    if (isHeld !== (least.at(-1)?.resolvedMs === never)) fail(`ends as ${isHeld ? 'firing' : 'resolved'}`);
  }
}
