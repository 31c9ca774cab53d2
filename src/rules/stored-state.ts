// Finds the state from which a rule goes on. Nothing is handed over between nodes: the state is in stored series.
//
// Each success of a rule leaves a *mark*, after its results are durable. So the samples at the time of a mark are complete. A failure
// leaves nothing, and the state stays that of the mark before.
import { hourMs } from '../base/index.ts';
import { Labels, metricNameLabel } from '../model/index.ts';
import { type Alerts, ruleIdLabel, samplesOf, storedAlerts } from './alerts.ts';
import type { EvaluationPorts, RuleSample, SampleSearch } from './contracts.ts';
import { markName, type Rule, type RuleGroup, sinceName } from './definitions.ts';
import { sighted } from './results.ts';

/** What a rule has done at its last success. */
export interface RuleState {
  /** Of its samples: the slot minus the query offset. */
  readonly timeMs: number;
  /** The series that it has written. They need a stale marker when they end. */
  readonly outputs: readonly Labels[];
  readonly alerts: Alerts;
}

export const noState: RuleState = { timeMs: Number.NEGATIVE_INFINITY, outputs: [], alerts: new Map() };

export const labelsOfGroup = (name: string, { namespace, group }: RuleGroup): Labels =>
  Labels.of({ [metricNameLabel]: name, namespace, group });

export const markOf = (group: RuleGroup, id: string, timeMs: number, resultsCount: number): RuleSample => ({
  labels: labelsOfGroup(markName, group).with(ruleIdLabel, id),
  timeMs,
  value: resultsCount,
});

/** Older states are forgotten, and older slots are not made up for. */
export const lookBackMs = ({ intervalMs }: RuleGroup): number => Math.max(hourMs, 2 * intervalMs);

function outputsAt(rule: Rule, timeMs: number): SampleSearch {
  const pairs = rule.kind === 'recording' ? rule.labels : [[ruleIdLabel, rule.id] as const];
  const name = rule.kind === 'recording' ? rule.name : sinceName;
  return { labels: Labels.of([...pairs, [metricNameLabel, name]]), fromMs: timeMs, toMs: timeMs };
}

/**
 * The states of these rules before `timeMs`, by their ids. `remembered` has those of this node's last successes. Such a state is enough
 * if it is of the slot before; otherwise another node may have a newer one.
 */
export async function statesBefore(
  group: RuleGroup,
  rules: readonly Rule[],
  timeMs: number,
  remembered: ReadonlyMap<string, RuleState>,
  ports: EvaluationPorts,
): Promise<Map<string, RuleState>> {
  const fromMs = timeMs - lookBackMs(group);
  const usable = (state = noState): RuleState => (state.timeMs >= fromMs && state.timeMs < timeMs ? state : noState);
  const states = new Map(rules.map(({ id }) => [id, usable(remembered.get(id))]));
  const unsure = rules.filter(({ id }) => states.get(id)?.timeMs !== timeMs - group.intervalMs);
  if (unsure.length === 0) return states;
  const allMarks = await ports.storage.read(
    unsure.map(({ id }) => ({ labels: markOf(group, id, 0, 0).labels, fromMs, toMs: timeMs - 1 })),
  );
  for (const [index, rule] of unsure.entries()) {
    const mark = allMarks[index]?.at(-1);
    if (!mark || mark.timeMs <= (states.get(rule.id) ?? noState).timeMs) continue;
    states.set(rule.id, mark.value === 0 ? noState : await stateAt(group, rule, mark.timeMs, ports));
  }
  return states;
}

async function stateAt(group: RuleGroup, rule: Rule, timeMs: number, ports: EvaluationPorts): Promise<RuleState> {
  const [stored = []] = await ports.storage.read([outputsAt(rule, timeMs)]);
  if (rule.kind === 'recording') return { ...noState, timeMs, outputs: stored.map(({ labels }) => labels) };
  // Alertmanager shows the annotations of the last message, also of the one that resolves an alert.
  const slotMs = timeMs + group.queryOffsetMs;
  const [result] = await ports.storage.query([{ text: rule.expression, timeMs }]);
  const seen = !result || result instanceof Error ? [] : await sighted(rule, group, result.samples, slotMs, ports);
  const alerts = storedAlerts(rule, stored, seen instanceof Error ? [] : seen, slotMs);
  return { timeMs, alerts, outputs: samplesOf(rule, alerts, timeMs).map(({ labels }) => labels) };
}
