// What a node tells about its groups, in the form of Prometheus's API.
import type { ShownAlert, ShownGroup, ShownRule } from '../api/index.ts';
import { secondMs } from '../base/index.ts';
import { defaultTenant } from '../model/index.ts';
import { formatSampleValue } from '../promql/numbers/index.ts';
import type { Alert } from './alerts.ts';
import type { Rule } from './definitions.ts';
import type { GroupRunner } from './runner.ts';

/** Go's zero time. */
const never = '0001-01-01T00:00:00Z';
const timeText = (timeMs: number | undefined): string =>
  timeMs === undefined ? never : new Date(timeMs).toISOString().replace('.000', '');

function alertReport({ labels, annotations, state, activeAtMs, absentSinceMs, value }: Alert): ShownAlert {
  return {
    labels: labels.toObject(),
    annotations: Object.fromEntries(annotations),
    state: state === 'firing' ? state : 'pending',
    activeAt: timeText(activeAtMs),
    ...(absentSinceMs !== undefined && { keepFiringSince: timeText(absentSinceMs) }),
    value: Number.isFinite(value) ? value.toExponential().replace(/(?<=e[+-])\d$/, '0$&') : formatSampleValue(value),
  };
}

function ruleReport(rule: Rule, { evaluator, trouble }: GroupRunner): ShownRule {
  const outcome = evaluator.outcomeOf(rule);
  const lastError = trouble || outcome?.error;
  const common = {
    name: rule.name,
    query: rule.expression,
    labels: Object.fromEntries(rule.labels),
    health: lastError ? 'err' : outcome ? 'ok' : 'unknown',
    ...(lastError && { lastError }),
    evaluationTime: (outcome?.durationMs ?? 0) / secondMs,
    lastEvaluation: timeText(outcome?.slotMs),
  } as const;
  if (rule.kind === 'recording') return { ...common, type: rule.kind };
  const alerts = evaluator.activeAlertsOf(rule).map(alertReport);
  const worst = (['firing', 'pending'] as const).find((state) => alerts.some((alert) => alert.state === state));
  return {
    ...common,
    type: rule.kind,
    state: worst ?? (outcome ? 'inactive' : 'unknown'),
    duration: rule.forMs / secondMs,
    keepFiringFor: rule.keepFiringForMs / secondMs,
    annotations: Object.fromEntries(rule.annotationTemplates.map(([name, { text }]) => [name, text])),
    alerts,
  };
}

export function groupReport(runner: GroupRunner): ShownGroup {
  const { group, last } = runner;
  return {
    name: group.group,
    ...(group.tenant !== defaultTenant && { tenant: group.tenant }),
    file: group.namespace,
    rules: group.rules.map((rule) => ruleReport(rule, runner)),
    interval: group.intervalMs / secondMs,
    limit: group.limit,
    evaluationTime: (last?.durationMs ?? 0) / secondMs,
    lastEvaluation: timeText(last?.slotMs),
  };
}
