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
const absentMsMax = 15 * minuteMs;

/** A result of the rule's expression, after its templates. */
export interface Sighting {
  readonly labels: Labels;
  readonly annotations: TextPairs;
  readonly value: number;
}

export interface Alert extends Sighting {
  readonly state: 'pending' | 'firing' | 'resolved';
  readonly activeAtMs: number;
  /** The last slot in which the expression has given it. `for` has run until then, and its annotations are of then. */
  readonly seenAtMs: number;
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

/**
 * `mayLackSamples`: a missing result may be due to missing samples. A pending alert then stays too. If it comes back, the caller must
 * first have checked its `activeAtMs` (see confirmed.ts).
 */
export function nextAlerts(
  rule: AlertingRule,
  before: Alerts,
  seen: readonly Sighting[],
  slotMs: number,
  mayLackSamples: boolean,
): Alerts {
  const alerts = new Map<string, Alert>();
  for (const sighting of seen) {
    const last = before.get(sighting.labels.key());
    const activeAtMs = last && isActive(last) ? last.activeAtMs : slotMs;
    const state = stateAt(rule, activeAtMs, slotMs);
    alerts.set(sighting.labels.key(), {
      ...sighting,
      activeAtMs,
      seenAtMs: slotMs,
      state,
      sentAtMs: state === last?.state ? last.sentAtMs : undefined,
    });
  }
  for (const [key, last] of before) {
    if (alerts.has(key)) continue;
    const { state, absentSinceMs = slotMs, resolvedAtMs = slotMs } = last;
    const keptMs = Math.max(state === 'firing' ? rule.keepFiringForMs : 0, mayLackSamples ? absentMsMax : 0);
    if (state === 'resolved') {
      if (slotMs - resolvedAtMs <= resolvedKeptMs) alerts.set(key, last);
    } else if (slotMs - absentSinceMs < keptMs) alerts.set(key, { ...last, absentSinceMs });
    else if (state === 'firing') alerts.set(key, { ...last, state: 'resolved', resolvedAtMs, sentAtMs: undefined });
  }
  return alerts;
}

export const isDue = ({ state, sentAtMs, resolvedAtMs }: Alert, slotMs: number): boolean =>
  state !== 'pending' &&
  (sentAtMs === undefined || (slotMs - sentAtMs > resendMs && slotMs - (resolvedAtMs ?? slotMs) <= resolvedKeptMs));

const tenantLabel = 'tenant';

/** No rule can pass for that of another tenant. An alert's own `tenant` gets another name, because it may tell alerts apart. */
function withTenant(labels: Labels, rule: AlertingRule, tenant: string): Labels {
  const isNamedByRule = rule.labels.some(([name, value]) => name === tenantLabel && value === tenant);
  if (tenant === defaultTenant || (isNamedByRule && labels.get(tenantLabel) === tenant)) return labels;
  let freeName = tenantLabel;
  while (labels.has(freeName)) freeName = `exported_${freeName}`;
  return Labels.of([...labels.entries(), [freeName, labels.get(tenantLabel)], [tenantLabel, tenant]]);
}

/** Alertmanager resolves a firing alert by itself if no message follows within this time. */
export const validMsOf = ({ intervalMs }: RuleGroup): number => 4 * Math.max(intervalMs, resendMs);

export function noticeOf(group: RuleGroup, rule: AlertingRule, alert: Alert, slotMs: number): AlertNotice {
  const { tenant, intervalMs, externalLabels, externalUrl } = group;
  const { annotations, activeAtMs, resolvedAtMs } = alert;
  const labels = withTenant(Labels.of([...externalLabels.entries(), ...alert.labels.entries()]), rule, tenant);
  const generatorUrl = externalUrl + tableLink(rule.expression);
  // Computed, so that every node says the same.
  const startsAtMs = Math.min(activeAtMs + Math.ceil(rule.forMs / intervalMs) * intervalMs, resolvedAtMs ?? slotMs);
  return {
    labels,
    annotations,
    startsAtMs,
    endsAtMs: resolvedAtMs ?? slotMs + validMsOf(group),
    generatorUrl,
  };
}

export const ruleIdLabel = 'rule_id';
/** An alert's own label `rule_id` is stored under another name. */
const escapedName = /^(?:exported_)*rule_id$/;
const renamed = (labels: Labels, rename: (name: string) => string): [string, string][] =>
  labels.entries().map(([name, value]) => [escapedName.test(name) ? rename(name) : name, value]);

/** The values of `rule_id` under which `timbala_alert_since` has the three times of an alert. */
export const storedIdsOf = ({ id }: AlertingRule): string[] => [id, `${id}-seen`, `${id}-absent`];

/** The samples from which another node goes on. */
export function stateSamplesOf(rule: AlertingRule, alerts: Alerts, timeMs: number, slotMs: number): RuleSample[] {
  const ids = storedIdsOf(rule);
  return [...alerts.values()].filter(isActive).flatMap(({ labels, activeAtMs, seenAtMs, absentSinceMs }) => {
    const own = renamed(labels, (name) => `exported_${name}`);
    // If two nodes write one slot, the larger value stays: the earlier beginning, and the later end.
    const valuesMs = [-activeAtMs, seenAtMs === slotMs ? undefined : seenAtMs, absentSinceMs];
    return ids.flatMap((id, index) => {
      const valueMs = valuesMs[index];
      if (valueMs === undefined) return [];
      const stored = Labels.of([...own, [metricNameLabel, sinceName], [ruleIdLabel, id]]);
      return { labels: stored, timeMs, value: valueMs / secondMs };
    });
  });
}

/** ALERTS and ALERTS_FOR_STATE are for users, and are never read again. */
export function samplesOf(rule: AlertingRule, alerts: Alerts, timeMs: number, slotMs: number): RuleSample[] {
  const shown = [...alerts.values()].filter(isActive).flatMap(({ labels, state, activeAtMs }) => [
    {
      labels: Labels.of([...labels.entries(), [metricNameLabel, alertsName], ['alertstate', state]]),
      timeMs,
      value: 1,
    },
    { labels: labels.with(metricNameLabel, forStateName), timeMs, value: Math.floor(activeAtMs / secondMs) },
  ]);
  return shown.concat(stateSamplesOf(rule, alerts, timeMs, slotMs));
}

/** The alerts of a slot, from its samples for each of `storedIdsOf`. Their annotations and values are not stored. */
export function storedAlerts(rule: AlertingRule, stored: readonly (readonly RuleSample[])[], slotMs: number): Alert[] {
  const [since = [], ...others] = stored.map((samples) =>
    samples.map(({ labels, value }) => ({
      labels: Labels.of(renamed(labels.without(metricNameLabel, ruleIdLabel), (name) => name.replace('exported_', ''))),
      valueMs: Math.round(value * secondMs),
    })),
  );
  const [seen, absent] = others.map((times) => new Map(times.map(({ labels, valueMs }) => [labels.key(), valueMs])));
  return since.map(({ labels, valueMs }) => {
    const seenAtMs = seen?.get(labels.key()) ?? slotMs;
    const times = { activeAtMs: -valueMs, seenAtMs, absentSinceMs: absent?.get(labels.key()) };
    return { labels, annotations: [], value: Number.NaN, ...times, state: stateAt(rule, -valueMs, seenAtMs) };
  });
}
