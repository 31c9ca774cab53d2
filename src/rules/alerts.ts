// The states of the alerts of one rule from slot to slot, the series that store them, and what Alertmanager is told. Pure functions.
import { minuteMs, secondMs } from '../base/index.ts';
import { defaultTenant, Labels, metricNameLabel } from '../model/index.ts';
import type { AlertNotice, RuleSample, TextPairs } from './contracts.ts';
import { type AlertingRule, alertsName, forStateName, type RuleGroup, sinceName } from './definitions.ts';
import { tableLink } from './template/index.ts';

const resendMs = minuteMs;
/** A resolved alert is sent again for this long. */
const resolvedKeptMs = 15 * minuteMs;
/** While samples may be missing, an alert stays for this long without a result. */
const doubtMsMax = 15 * minuteMs;

/** A result of the rule's expression, after its templates. */
export interface Sighting {
  readonly labels: Labels;
  readonly annotations: TextPairs;
  readonly value: number;
}

export interface Alert extends Sighting {
  readonly state: 'pending' | 'firing' | 'resolved';
  readonly activeAtMs: number;
  /** The first slot of those in which the expression has not given it. */
  readonly absentSinceMs?: number | undefined;
  readonly resolvedAtMs?: number | undefined;
  /** The slot at which it was last sent in this state. Set in place, after the sending. */
  sentAtMs?: number | undefined;
}

/** By the key of their labels. */
export type Alerts = ReadonlyMap<string, Alert>;

export const isActive = ({ state }: Alert): boolean => state !== 'resolved';

const stateAt = (rule: AlertingRule, activeAtMs: number, slotMs: number): Alert['state'] =>
  slotMs - activeAtMs >= rule.forMs ? 'firing' : 'pending';

/** `isCareful`: a missing result may be due to missing samples. */
export function nextAlerts(
  rule: AlertingRule,
  before: Alerts,
  seen: readonly Sighting[],
  slotMs: number,
  isCareful: boolean,
): Alerts {
  const alerts = new Map<string, Alert>();
  for (const sighting of seen) {
    const last = before.get(sighting.labels.key());
    const activeAtMs = last && isActive(last) ? last.activeAtMs : slotMs;
    const state = stateAt(rule, activeAtMs, slotMs);
    alerts.set(sighting.labels.key(), {
      ...sighting,
      activeAtMs,
      state,
      sentAtMs: state === last?.state ? last.sentAtMs : undefined,
    });
  }
  for (const [key, last] of before) {
    if (alerts.has(key)) continue;
    const { state, absentSinceMs = slotMs, resolvedAtMs = slotMs } = last;
    const keptMs = Math.max(state === 'firing' ? rule.keepFiringForMs : 0, isCareful ? doubtMsMax : 0);
    if (state === 'resolved') {
      if (slotMs - resolvedAtMs <= resolvedKeptMs) alerts.set(key, last);
    } else if (slotMs - absentSinceMs < keptMs) alerts.set(key, { ...last, absentSinceMs });
    else if (state === 'firing') alerts.set(key, { ...last, state: 'resolved', resolvedAtMs, sentAtMs: undefined });
  }
  return alerts;
}

export const isDue = ({ state, sentAtMs }: Alert, slotMs: number): boolean =>
  state !== 'pending' && (sentAtMs === undefined || slotMs - sentAtMs > resendMs);

export function noticeOf(group: RuleGroup, rule: AlertingRule, alert: Alert, slotMs: number): AlertNotice {
  const { tenant, intervalMs, externalLabels, externalUrl } = group;
  const { annotations, activeAtMs, resolvedAtMs } = alert;
  // Last, so that no rule can pass for that of another tenant.
  const origin = tenant === defaultTenant ? [] : [['tenant', tenant] as const];
  const labels = Labels.of([...externalLabels.entries(), ...alert.labels.entries(), ...origin]);
  const generatorUrl = externalUrl + tableLink(rule.expression);
  // Computed, so that every node says the same.
  const startsAtMs = Math.min(activeAtMs + Math.ceil(rule.forMs / intervalMs) * intervalMs, resolvedAtMs ?? slotMs);
  return {
    labels,
    annotations,
    startsAtMs,
    endsAtMs: resolvedAtMs ?? slotMs + 4 * Math.max(intervalMs, resendMs),
    generatorUrl,
  };
}

export const ruleIdLabel = 'rule_id';
/** An alert's own label `rule_id` is stored under another name. */
const escapedName = /^(?:exported_)*rule_id$/;
const renamed = (labels: Labels, rename: (name: string) => string): [string, string][] =>
  labels.entries().map(([name, value]) => [escapedName.test(name) ? rename(name) : name, value]);

/** ALERTS and ALERTS_FOR_STATE are for users. Only `timbala_alert_since` is read again. */
export function samplesOf(rule: AlertingRule, alerts: Alerts, timeMs: number): RuleSample[] {
  return [...alerts.values()].filter(isActive).flatMap(({ labels, state, activeAtMs }) => {
    const own = Labels.of([
      ...renamed(labels, (name) => `exported_${name}`),
      [metricNameLabel, sinceName],
      [ruleIdLabel, rule.id],
    ]);
    return [
      {
        labels: Labels.of([...labels.entries(), [metricNameLabel, alertsName], ['alertstate', state]]),
        timeMs,
        value: 1,
      },
      { labels: labels.with(metricNameLabel, forStateName), timeMs, value: Math.floor(activeAtMs / secondMs) },
      // If two nodes write one slot, the larger value stays. With the minus, that is the earlier time.
      { labels: own, timeMs, value: -activeAtMs / secondMs },
    ];
  });
}

/** The alerts of a slot, from its samples of `timbala_alert_since`. `seen` gives them their annotations, which are not stored. */
export function storedAlerts(
  rule: AlertingRule,
  stored: readonly RuleSample[],
  seen: readonly Sighting[],
  slotMs: number,
): Alerts {
  const sightings = new Map(seen.map((sighting) => [sighting.labels.key(), sighting]));
  const entryOf = (sample: RuleSample): [string, Alert] => {
    const labels = Labels.of(
      renamed(sample.labels.without(metricNameLabel, ruleIdLabel), (name) => name.replace('exported_', '')),
    );
    const activeAtMs = Math.round(-sample.value * secondMs);
    const sighting = sightings.get(labels.key()) ?? { labels, annotations: [], value: 0 };
    return [labels.key(), { ...sighting, activeAtMs, state: stateAt(rule, activeAtMs, slotMs) }];
  };
  return new Map(stored.map(entryOf));
}
