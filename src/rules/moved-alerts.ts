// Lets alerts go on when their rule has moved to another group or file. The rule then has another id, and no state. But its alerts have
// the same labels, so they are the same for Alertmanager. They are found in storage, also if the move came with a restart.
//
// Only alerts that have a result are taken over. The old rule may have been divided, and its other alerts must not be resolved here.
import { Labels, metricNameLabel } from '../model/index.ts';
import { type Alerts, isActive, ruleIdLabel, type Sighting, storedAlerts, storedIdsOf } from './alerts.ts';
import { type AlertingRule, completionName, type RuleGroup, sinceName } from './definitions.ts';
import type { EvaluationPorts } from './ports.ts';
import { lookBackMs, newestCompletions, type RuleState } from './stored-state.ts';

/** One that does not go on from the memory of this node. */
export interface FirstEvaluation {
  readonly group: RuleGroup;
  readonly rule: AlertingRule;
  /** Of the results. */
  readonly timeMs: number;
  /** What the rule has stored itself. */
  readonly before: RuleState;
  readonly seen: readonly Sighting[];
  /** Those that run now. */
  readonly groups: readonly RuleGroup[];
}

/** The alerts of `before`, with those of `seen` that another rule has had at its last evaluation. */
export async function withMovedAlerts(first: FirstEvaluation, ports: EvaluationPorts): Promise<Alerts> {
  const { group, rule, seen } = first;
  const before = first.before.alerts;
  const { storage, clock, room } = ports;
  const wanted = new Set(seen.map(({ labels }) => labels.key()));
  for (const [key, alert] of before) if (isActive(alert)) wanted.delete(key);
  if (wanted.size === 0) return before;
  const alerts = new Map(before);
  const admit = room?.admission(group, rule, 'state');
  const toMs = clock.nowMs();
  const oldestMs = toMs - group.queryOffsetMs - lookBackMs(group);
  // What the rule has found itself since then counts more.
  const [own] = await newestCompletions(group, [{ id: rule.id, fromMs: oldestMs }], first.timeMs - 1, ports);
  const fromMs = Math.max(oldestMs, first.before.timeMs, own?.value === 0 ? own.timeMs : 0) + 1;
  if (fromMs >= toMs) return before;
  const ids = await formerIds(first, fromMs, toMs, ports);
  // Another owner may have taken the alerts meanwhile, and the old rule may then have been ended.
  for (const id of ids.length > 0 ? [...ids, rule.id] : []) {
    const of = (name: string, each: string): Labels => Labels.of({ [metricNameLabel]: name, [ruleIdLabel]: each });
    const [completions = []] = await storage.read([{ labels: of(completionName, id), fromMs, toMs: clock.nowMs() }]);
    const { timeMs = 0, value = 0 } = completions.at(-1) ?? {};
    if (value === 0) continue;
    const stored = await storage.read(
      storedIdsOf({ ...rule, id }).map((each) => ({
        labels: of(sinceName, each),
        fromMs: timeMs,
        toMs: timeMs,
        admit,
      })),
    );
    for (const alert of storedAlerts(rule, stored, timeMs + group.queryOffsetMs))
      if (wanted.delete(alert.labels.key())) alerts.set(alert.labels.key(), alert);
  }
  return alerts;
}

/** Of the other rules that have had alerts of this name. One that still runs counts only if this rule is its copy. */
async function formerIds(
  { group, rule, groups }: FirstEvaluation,
  fromMs: number,
  toMs: number,
  { storage }: EvaluationPorts,
): Promise<string[]> {
  const range = `${sinceName}{alertname=${JSON.stringify(rule.name)}}[${Math.ceil(toMs - fromMs) + 1}ms]`;
  const [result] = await storage.query([
    { text: `group by (${ruleIdLabel}) (last_over_time(${range}))`, timeMs: toMs },
  ]);
  const ids = new Set(result instanceof Error ? [] : result?.samples.map(({ labels }) => labels.get(ruleIdLabel)));
  for (const { tenant, rules } of groups)
    for (const { id, expression } of tenant === group.tenant ? rules : [])
      if (expression !== rule.expression) ids.delete(id);
  return [...ids].filter((id) => id !== '' && id !== rule.id);
}
