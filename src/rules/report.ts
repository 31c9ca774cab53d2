// What a node tells about its groups, in the form of Prometheus's API. A report has bounded room for alerts, which the smallest rules
// get first. So a flood is cut short, and the alerts of all other rules are listed.
import type { ShownAlert, ShownGroup, ShownRule } from '../api/index.ts';
import { minuteMs, secondMs } from '../base/index.ts';
import { defaultTenant } from '../model/index.ts';
import { formatSampleValue } from '../promql/numbers/index.ts';
import type { Alert } from './alerts.ts';
import type { Rule } from './definitions.ts';
import { firstOfMany } from './first-of-many.ts';
import type { GroupRunner } from './runner.ts';

/** Go's zero time. */
const never = '0001-01-01T00:00:00Z';
const apiTime = (timeMs: number | undefined): string =>
  timeMs === undefined ? never : new Date(timeMs).toISOString().replace('.000', '');

function alertReport({ labels, annotations, state, activeAtMs, absentSinceMs, value }: Alert): ShownAlert {
  return {
    labels: labels.toObject(),
    annotations: Object.fromEntries(annotations),
    state: state === 'firing' ? state : 'pending',
    activeAt: apiTime(activeAtMs),
    ...(absentSinceMs !== undefined && { keepFiringSince: apiTime(absentSinceMs) }),
    value: Number.isFinite(value) ? value.toExponential().replace(/(?<=e[+-])\d$/, '0$&') : formatSampleValue(value),
  };
}

export interface ReportTerms {
  /** The alerts that it lists, for the rules that have more. */
  readonly listed?: ReadonlyMap<Rule, readonly Alert[]>;
  readonly warnings?: ReadonlyMap<Rule, string> | undefined;
  hasRefused?(tenant: string, alertName: string): boolean;
}

const refusedText =
  'ALERTS_REFUSED: an Alertmanager rejected alerts of this rule as invalid. Older versions accept only ' +
  "letters, digits and _ in label and annotation names. Its response is in the node's log";

/** About that of its JSON. */
const lengthOf = ({ labels, annotations }: Alert): number =>
  [...labels.pairs, ...annotations.flat()].reduce((sum, { length }) => sum + length + 3, 100);

/** For `ReportTerms.listed`. `lengthMax`: of all alerts as JSON. */
export function listedAlerts(runners: readonly GroupRunner[], lengthMax: number): Map<Rule, Alert[]> {
  const all = runners.flatMap(({ group, evaluator }) =>
    group.rules.map((rule) => {
      const alerts = evaluator.activeAlertsOf(rule);
      return { rule, alerts, length: alerts.reduce((sum, alert) => sum + lengthOf(alert), 0) };
    }),
  );
  const listed = new Map<Rule, Alert[]>();
  let restLength = lengthMax;
  for (const [index, { rule, alerts, length }] of all.sort((a, b) => a.length - b.length).entries()) {
    let share = restLength / (all.length - index);
    restLength -= Math.min(length, share);
    if (length <= share) continue;
    const firingFirst = alerts.sort((a, b) => Number(b.state === 'firing') - Number(a.state === 'firing'));
    listed.set(
      rule,
      firingFirst.filter((alert) => (share -= lengthOf(alert)) >= 0),
    );
  }
  return listed;
}

function ruleReport(rule: Rule, { group, evaluator, failures }: GroupRunner, terms: ReportTerms): ShownRule {
  const outcome = evaluator.outcomeOf(rule);
  const active = evaluator.activeAlertsOf(rule);
  const isRefused = active.length > 0 && terms.hasRefused?.(group.tenant, rule.name);
  const lastError = failures?.reason || outcome?.error || (isRefused ? refusedText : '');
  const warning = outcome?.warning ?? terms.warnings?.get(rule);
  const common = {
    name: rule.name,
    query: rule.expression,
    labels: Object.fromEntries(rule.labels),
    health: lastError ? 'err' : outcome ? 'ok' : 'unknown',
    ...(lastError && { lastError }),
    ...(warning && { warning }),
    evaluationTime: (outcome?.durationMs ?? 0) / secondMs,
    lastEvaluation: apiTime(outcome?.slotMs),
  } as const;
  if (rule.kind === 'recording') return { ...common, type: rule.kind };
  const alerts = (terms.listed?.get(rule) ?? active).map(alertReport);
  const worst = (['firing', 'pending'] as const).find((state) => active.some((alert) => alert.state === state));
  return {
    ...common,
    type: rule.kind,
    state: worst ?? (outcome ? 'inactive' : 'unknown'),
    duration: rule.forMs / secondMs,
    keepFiringFor: rule.keepFiringForMs / secondMs,
    annotations: Object.fromEntries(rule.annotationTemplates.map(([name, { text }]) => [name, text])),
    alerts,
    ...(alerts.length < active.length && { unlistedCount: active.length - alerts.length }),
  };
}

export function groupReport(runner: GroupRunner, terms: ReportTerms = {}): ShownGroup {
  const { group, last } = runner;
  return {
    name: group.group,
    ...(group.tenant !== defaultTenant && { tenant: group.tenant }),
    file: group.namespace,
    rules: group.rules.map((rule) => ruleReport(rule, runner, terms)),
    interval: group.intervalMs / secondMs,
    limit: group.limit,
    evaluationTime: (last?.durationMs ?? 0) / secondMs,
    lastEvaluation: apiTime(last?.slotMs),
  };
}

/** A failure may pass by itself, as while a rollout gives a join two series, or while a member restarts. */
const failuresCountMin = 3;
const lastingMsMin = 30 * secondMs;
/** In a group with a long interval, one failure lasts. */
const lastingMsMax = 10 * minuteMs;

/**
 * The rules that keep failing on this node, with their errors. The Status page and the shipped alert both go by this. It has no test of
 * age: the outcome of a rule that times out is minutes old when it arrives.
 */
export function failingRulesOf(
  { group, evaluator, failures }: GroupRunner,
  nowMs: number,
): (readonly [Rule, string])[] {
  const lastingMs = Math.max(lastingMsMin, (failuresCountMin - 1) * group.intervalMs);
  if (failures && nowMs - failures.sinceMs >= Math.min(lastingMs, lastingMsMax))
    return group.rules.map((rule) => [rule, failures.reason]);
  return group.rules.flatMap((rule) => {
    const { error = '', slotMs = 0, failingSinceMs = Infinity } = evaluator.outcomeOf(rule) ?? {};
    return slotMs - failingSinceMs >= lastingMs || nowMs - failingSinceMs >= lastingMsMax
      ? [[rule, error] as const]
      : [];
  });
}

/** A sentence about the groups that keep missing evaluations on this node, unless their rules fail too. */
export function lastingOverruns(runners: readonly GroupRunner[], nowMs: number): string[] {
  const overrunning = runners
    .filter((runner) => runner.overrunsCount >= failuresCountMin && failingRulesOf(runner, nowMs).length === 0)
    .map(({ group: { group, intervalMs }, last }) => {
      const takenSeconds = Math.ceil((last?.durationMs ?? 0) / secondMs);
      return `${JSON.stringify(group)}, which takes ${takenSeconds} s at an interval of ${intervalMs / secondMs} s`;
    });
  return firstOfMany(overrunning, 'A group keeps missing evaluations', 'groups keep missing evaluations');
}

const ruleText = ({ name }: Rule, { group }: GroupRunner, trouble: string): string =>
  `${JSON.stringify(name)} in the group ${JSON.stringify(group.group)}: ${trouble}`;

/** A sentence about the rules that keep failing on this node, if there are any. */
export function lastingFailures(runners: readonly GroupRunner[], nowMs: number): string[] {
  const failing = runners.flatMap((runner) =>
    failingRulesOf(runner, nowMs).map(([rule, error]) => ruleText(rule, runner, error)),
  );
  return firstOfMany(failing, 'A rule keeps failing', 'rules keep failing');
}

/** A sentence about the rules that this node has lately evaluated without some series of deltas, if there are any. */
export function rulesWithoutDeltas(runners: readonly GroupRunner[], nowMs: number): string[] {
  const ignoring = runners.flatMap((runner) =>
    runner.group.rules.flatMap((rule) => {
      const { warning, slotMs = 0 } = runner.evaluator.outcomeOf(rule) ?? {};
      const isRecent = nowMs - slotMs <= Math.max(lastingMsMin, 2 * runner.group.intervalMs);
      return warning && isRecent ? ruleText(rule, runner, warning) : [];
    }),
  );
  return firstOfMany(ignoring, 'A rule ignores deltas', 'rules ignore deltas');
}
