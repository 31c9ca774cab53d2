// Compares what a simulation of rules has stored and sent with one ideal Prometheus, which has every sample in time and is never away.
//
// Like Prometheus, a slow group skips slots. So the ideal one evaluates the slots that the cluster has evaluated, and a check of its own
// says that these were enough. The differences that docs/operating/rules.md names are allowed: for a while after an outage, and while
// answers may be incomplete, alerts may begin and end late.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import type { Labels } from '../../src/model/index.ts';
import { type AlertNotice, markName, slotName } from '../../src/rules/index.ts';
import {
  alertRules,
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

export interface RuleHistory {
  readonly incidents: Incidents;
  readonly site: Site;
  readonly outages: readonly Outage[];
  readonly sent: readonly SentNotice[];
  /** By the name of the rule. */
  readonly ruleIds: ReadonlyMap<string, string>;
  readonly endMs: number;
}

/** An alert of the ideal Prometheus. */
interface Episode {
  readonly activeAtMs: number;
  firedMs: number;
  resolvedMs: number;
}

/** One alert: what the ideal Prometheus makes of it, and what was sent. */
interface CheckedAlert {
  readonly rule: ScriptedRule;
  readonly instance: number;
  readonly ideal: readonly Episode[];
  readonly notices: readonly SentNotice[];
  readonly fail: (what: string) => void;
}

/** An owner that takes over in the care after an outage goes on with it for this long. */
const sharedCareMs = 270 * secondMs;
const never = Number.POSITIVE_INFINITY;

/** The episodes that have fired. Written from Prometheus's specification for alert generators, not from src/rules. */
function idealEpisodes(
  rule: ScriptedRule,
  intervalMs: number,
  slotsMs: readonly number[],
  isTrue: (slotMs: number) => boolean,
): Episode[] {
  const episodes: Episode[] = [];
  let open: Episode | undefined;
  let falseSinceMs = never;
  for (const slotMs of slotsMs) {
    if (isTrue(slotMs)) {
      if (!open) episodes.push((open = { activeAtMs: slotMs, firedMs: never, resolvedMs: never }));
      if (slotMs >= open.activeAtMs + rule.forCount * intervalMs) open.firedMs = Math.min(open.firedMs, slotMs);
      falseSinceMs = never;
    } else if (open) {
      falseSinceMs = Math.min(falseSinceMs, slotMs);
      if (open.firedMs < never && slotMs < falseSinceMs + rule.keepCount * intervalMs) continue;
      open.resolvedMs = slotMs;
      open = undefined;
    }
  }
  return episodes.filter(({ firedMs }) => firedMs < never);
}

export class RuleChecker {
  readonly violations: string[] = [];
  /** All that are old enough to have their results. */
  readonly slotsMs: number[] = [];
  readonly #history: RuleHistory;
  readonly #intervalMs: number;
  /** From a slot to its last message. It covers the takeover from an owner that was nearly done. */
  readonly #lateMs: number;

  constructor(history: RuleHistory) {
    const { intervalMs, isSlow } = history.incidents.terms;
    this.#history = history;
    this.#intervalMs = intervalMs;
    this.#lateMs = minuteMs + (isSlow ? 3 * slowIntervalsMax * intervalMs : 0);
    const [first] = history.site.read({ labels: named(slotName), fromMs: 0, toMs: history.endMs });
    for (let ms = first?.timeMs ?? never; ms < history.endMs - 2 * minuteMs; ms += intervalMs) this.slotsMs.push(ms);
  }

  check(): void {
    const { sent } = this.#history;
    if (this.slotsMs.length === 0) this.violations.push('no slot was evaluated');
    for (const slotMs of this.slotsMs) {
      for (const name of ['first', 'second']) {
        const values = this.#stored(named(name), slotMs).map(({ value }) => value);
        if (values.join() !== String(numberAt(slotMs - offsetMs)))
          this.violations.push(`${name} has [${values.join()}] at ${slotMs}`);
      }
    }
    const unknown = new Set(sent);
    for (const rule of alertRules) {
      const slotsMs = this.#evaluatedSlots(rule);
      for (const [instance, own] of instances.entries()) {
        const labels = own
          .with('alertname', rule.name)
          .with('exported_tenant', own.get('tenant'))
          .with('tenant', tenant);
        const notices = sent.filter((notice) => notice.labels.equals(labels));
        for (const notice of notices) unknown.delete(notice);
        const fail = (what: string): void => void this.violations.push(`${labels.toString()} ${what}`);
        const isTrue = (slotMs: number): boolean => this.#history.incidents.isDown(instance, slotMs);
        const alert = { rule, instance, notices, fail, ideal: idealEpisodes(rule, this.#intervalMs, slotsMs, isTrue) };
        for (const notice of notices) this.#checkNotice(alert, notice);
        this.#checkHeld(alert);
      }
    }
    for (const { labels } of unknown) this.violations.push(`${labels.toString()} is no alert of Prometheus`);
  }

  #stored(labels: Labels, slotMs: number): ReturnType<Site['read']> {
    return this.#history.site.read({ labels, fromMs: slotMs - offsetMs, toMs: slotMs - offsetMs });
  }

  /** Whether a time lies in an outage, or in the time after it that `factor` of its length and `moreMs` make. */
  #isAfterOutage(atMs: number, factor: number, moreMs: number): boolean {
    return this.#history.outages.some(({ fromMs, untilMs }) => {
      // A node measures it from the last slot that it knows of, until it works again.
      const measuredMs = untilMs - fromMs + minuteMs;
      return atMs >= fromMs - this.#lateMs && atMs <= untilMs + minuteMs + factor * measuredMs + moreMs;
    });
  }

  /** Whether alerts may be kept at this time, or shortly before. */
  #isInCare(atMs: number, beforeMs: number): boolean {
    return (
      this.#isAfterOutage(atMs, 2, sharedCareMs + beforeMs) ||
      this.#history.incidents.doubtsMs.some((ms) => ms <= atMs + this.#lateMs && ms >= atMs - beforeMs)
    );
  }

  #evaluatedSlots(rule: ScriptedRule): number[] {
    const { incidents, endMs } = this.#history;
    const marks = named(markName).with('rule_id', this.#history.ruleIds.get(rule.name) ?? '');
    const slotsMs = this.#history.site
      .read({ labels: marks, fromMs: 0, toMs: endMs })
      .map(({ timeMs }) => timeMs + offsetMs);
    const skippedMsMax = incidents.terms.isSlow ? this.#lateMs : 0;
    for (const slotMs of this.slotsMs) {
      const isCovered = slotsMs.some((ms) => ms >= slotMs && ms <= slotMs + skippedMsMax);
      if (!isCovered && !incidents.fails(rule.name, slotMs) && !this.#isAfterOutage(slotMs, 0.5, this.#lateMs))
        this.violations.push(`${rule.name} was not evaluated at ${slotMs}`);
    }
    return slotsMs;
  }

  #checkNotice(
    { rule, instance, ideal, fail }: CheckedAlert,
    { atMs, startsAtMs, endsAtMs, annotations }: SentNotice,
  ): void {
    const { incidents } = this.#history;
    const keepMs = rule.keepCount * this.#intervalMs;
    const summary = `${instances[instance]?.get('tenant')} has 1`;
    // If the samples of its last sighting are out of reach, an alert has no value.
    const isBare =
      this.#isInCare(atMs, 15 * minuteMs + keepMs + this.#lateMs) &&
      annotations[0]?.[1] === summary.replace('1', 'NaN');
    if (annotations[0]?.[1] !== summary && !isBare) fail(`has the annotations [${annotations.join()}] at ${atMs}`);
    const wasOverlooked = (fromMs: number, toMs: number): boolean =>
      [...(incidents.overlooked[instance] ?? [])].some((ms) => ms >= fromMs && ms <= toMs);
    if (endsAtMs <= atMs) {
      const isEarly = ideal.some(({ firedMs, resolvedMs }) => firedMs <= endsAtMs && endsAtMs < resolvedMs);
      // `keep_firing_for` counts from the first missing result.
      const isExcused =
        !incidents.isDown(instance, endsAtMs) && wasOverlooked(endsAtMs - keepMs - this.#lateMs, endsAtMs);
      if (isEarly && !isExcused) fail(`resolves early, at ${endsAtMs}`);
      return;
    }
    const forMs = rule.forCount * this.#intervalMs;
    const first = ideal.find(
      ({ activeAtMs, resolvedMs }) => activeAtMs <= startsAtMs - forMs && startsAtMs < resolvedMs,
    );
    if (!first || first.firedMs > atMs) return fail(`is invented: it starts at ${startsAtMs}`);
    if (first.activeAtMs + forMs < startsAtMs && !wasOverlooked(first.activeAtMs, startsAtMs))
      fail(`begins \`for\` again: it starts at ${startsAtMs}, not ${first.activeAtMs + forMs}`);
    const isCurrent = ideal.some(({ firedMs, resolvedMs }) => firedMs <= atMs && atMs < resolvedMs + this.#lateMs);
    if (!isCurrent && !this.#isInCare(atMs, this.#lateMs + keepMs)) fail(`still fires at ${atMs}`);
  }

  /** What an Alertmanager would hold. */
  #checkHeld({ instance, ideal, notices, fail }: CheckedAlert): void {
    const { incidents, endMs } = this.#history;
    for (const [index, notice] of notices.entries()) {
      const { atMs, endsAtMs, startsAtMs } = notice;
      const next = notices[index + 1];
      if (endsAtMs <= atMs) {
        const isOld =
          next && next.endsAtMs > next.atMs && next.startsAtMs === startsAtMs && next.atMs > atMs + secondMs;
        if (isOld && !this.#isInCare(next.atMs, this.#lateMs))
          fail(`is fired again by a late message, at ${next.atMs}`);
      } else if (endsAtMs < (next?.atMs ?? endMs) && !this.#isAfterOutage(endsAtMs, 0, this.#lateMs)) {
        if (ideal.some(({ firedMs, resolvedMs }) => firedMs <= atMs && endsAtMs < resolvedMs))
          fail(`has expired at ${endsAtMs}`);
      }
    }
    for (const { activeAtMs, firedMs, resolvedMs } of ideal) {
      const isSent = notices.some(
        ({ atMs, endsAtMs }) => atMs <= firedMs + this.#lateMs && endsAtMs > Math.max(atMs, firedMs),
      );
      const wasOverlooked = [...(incidents.overlooked[instance] ?? [])].some((ms) => ms >= activeAtMs && ms <= firedMs);
      const isInterrupted = this.#isAfterOutage(firedMs, 0, 0) || resolvedMs < firedMs + this.#lateMs;
      if (!isSent && !wasOverlooked && !isInterrupted) fail(`is lost: it fires at ${firedMs}`);
    }
    const isHeld = (notices.at(-1)?.endsAtMs ?? 0) > endMs;
    if (isHeld !== (ideal.at(-1)?.resolvedMs === never)) fail(`ends as ${isHeld ? 'firing' : 'resolved'}`);
  }
}
