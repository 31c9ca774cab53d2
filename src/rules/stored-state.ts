// Finds the state from which a rule goes on. Nothing is handed over between nodes: the state is in stored series.
//
// Each success of a rule leaves a *completion*: a sample that is written after its results are durable. So all results at the time of a
// completion are stored. A failure leaves nothing, and the state stays that of the completion before.
import { hourMs } from '../base/index.ts';
import { Labels, LabelsSet, metricNameLabel } from '../model/index.ts';
import { type Alert, type Alerts, ruleIdLabel, samplesOf, type Sighting, storedAlerts, storedIdsOf } from './alerts.ts';
import type { RuleSample, RuleStorage } from './contracts.ts';
import {
  type AlertingRule,
  completionName,
  groupLabelNames,
  type RecordingRule,
  type Rule,
  type RuleGroup,
  sinceName,
} from './definitions.ts';
import type { EvaluationPorts } from './ports.ts';
import { recorded, sighted } from './results.ts';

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
  Labels.of({ [metricNameLabel]: name, [groupLabelNames.namespace]: namespace, [groupLabelNames.group]: group });

export const completionOf = (group: RuleGroup, id: string, timeMs: number, resultsCount: number): RuleSample => ({
  labels: labelsOfGroup(completionName, group).with(ruleIdLabel, id),
  timeMs,
  value: resultsCount,
});

/** Older states are forgotten, and older slots are not made up for. */
export const lookBackMs = ({ intervalMs }: RuleGroup): number => Math.max(hourMs, 2 * intervalMs);

/** Of the slots at which the kept alerts of a rule were last seen, so many are evaluated again for their annotations. */
const annotatedSlotsMax = 16;

function outputsOf(
  group: RuleGroup,
  rule: Rule,
  timeMs: number,
  ports: EvaluationPorts,
): ReturnType<RuleStorage['read']> {
  // A state that is too large for this node is forgotten.
  const admit = ports.room?.admission(group, rule, 'state');
  const all =
    rule.kind === 'recording'
      ? [Labels.of([...rule.labels, [metricNameLabel, rule.name]])]
      : storedIdsOf(rule).map((id) => Labels.of({ [metricNameLabel]: sinceName, [ruleIdLabel]: id }));
  return ports.storage.read(all.map((labels) => ({ labels, fromMs: timeMs, toMs: timeMs, admit })));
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
  const completions = await newestCompletions(
    group,
    unsure.map(({ id }) => ({ id, fromMs })),
    timeMs - 1,
    ports,
  );
  for (const [index, rule] of unsure.entries()) {
    const completion = completions[index];
    if (!completion || completion.timeMs <= (states.get(rule.id) ?? noState).timeMs) continue;
    states.set(rule.id, completion.value === 0 ? noState : await stateAt(group, rule, completion, ports));
  }
  return states;
}

/** The series that a rule has written at the time of a completion. */
export async function seriesAt(
  group: RuleGroup,
  rule: Rule,
  timeMs: number,
  ports: EvaluationPorts,
): Promise<RuleSample[]> {
  const stored = await outputsOf(group, rule, timeMs, ports);
  if (rule.kind === 'recording') return stored.flat();
  const slotMs = timeMs + group.queryOffsetMs;
  const alerts = new Map(storedAlerts(rule, stored, slotMs).map((alert) => [alert.labels.key(), alert]));
  return samplesOf(rule, alerts, timeMs, slotMs);
}

/**
 * Other rules may record under the same name, and then more series are stored than the completion counts. Only the expression tells
 * which are this rule's. A series that it no longer gives gets no stale marker, and ends with the look-back of queries.
 */
async function ownAmong(
  stored: readonly RuleSample[],
  group: RuleGroup,
  rule: RecordingRule,
  { timeMs, value: count }: RuleSample,
  ports: EvaluationPorts,
): Promise<Labels[]> {
  const all = stored.map(({ labels }) => labels);
  if (all.length <= count) return all;
  const [result] = await ports.storage.query([
    { text: rule.expression, timeMs, admit: ports.room?.admission(group, rule, 'state') },
  ]);
  const samples = !result || result instanceof Error ? [] : recorded(rule, 0, result.samples);
  const own = new LabelsSet();
  for (const { labels } of samples instanceof Error ? [] : samples) own.add(labels);
  return all.filter((labels) => own.has(labels));
}

async function stateAt(
  group: RuleGroup,
  rule: Rule,
  completion: RuleSample,
  ports: EvaluationPorts,
): Promise<RuleState> {
  const { timeMs } = completion;
  const stored = await outputsOf(group, rule, timeMs, ports);
  if (rule.kind === 'recording')
    return { ...noState, timeMs, outputs: await ownAmong(stored.flat(), group, rule, completion, ports) };
  const slotMs = timeMs + group.queryOffsetMs;
  const alerts = await annotated(group, rule, storedAlerts(rule, stored, slotMs), slotMs, ports);
  return { timeMs, alerts, outputs: samplesOf(rule, alerts, timeMs, slotMs).map(({ labels }) => labels) };
}

/** Those of a completion, without their annotations. Undefined if some can't be read. */
export async function activeAlertsAt(
  group: RuleGroup,
  rule: AlertingRule,
  { timeMs, value: count }: RuleSample,
  ports: EvaluationPorts,
): Promise<Alerts | undefined> {
  const stored = storedAlerts(rule, await outputsOf(group, rule, timeMs, ports), timeMs + group.queryOffsetMs);
  return stored.length < count ? undefined : new Map(stored.map((alert) => [alert.labels.key(), alert]));
}

/**
 * `alerts`, in agreement with a node that has finished this slot before. It may have gone on from another slot, or in a recovery. The
 * first decides which alerts end, or one would be sent as resolved and then fire again.
 */
export async function agreed(
  group: RuleGroup,
  rule: AlertingRule,
  alerts: Alerts,
  slotMs: number,
  ports: EvaluationPorts,
): Promise<Alerts> {
  const open = [...alerts].filter(([, { state, absentSinceMs, resolvedAtMs }]) =>
    state === 'firing' ? absentSinceMs !== undefined : resolvedAtMs === slotMs,
  );
  if (open.length === 0) return alerts;
  const timeMs = slotMs - group.queryOffsetMs;
  const [completion] = await newestCompletions(group, [{ id: rule.id, fromMs: timeMs }], timeMs, ports);
  const active = completion && (await activeAlertsAt(group, rule, completion, ports));
  if (!active) return alerts;
  const decided = open.map(([key, alert]): [string, Alert] => {
    const other = active.get(key);
    const { annotations, value } = alert;
    return [
      key,
      other
        ? { ...other, annotations, value }
        : { ...alert, state: 'resolved', resolvedAtMs: slotMs, sentAtMs: undefined },
    ];
  });
  return new Map([...alerts, ...decided]);
}

/** What the expression gives now for an earlier slot, by the key of the labels. Undefined if it fails. */
export async function sightedAt(
  group: RuleGroup,
  rule: AlertingRule,
  slotMs: number,
  ports: EvaluationPorts,
): Promise<ReadonlyMap<string, Sighting> | undefined> {
  const admit = ports.room?.admission(group, rule);
  const [result] = await ports.storage.query([{ text: rule.expression, timeMs: slotMs - group.queryOffsetMs, admit }]);
  if (!result || result instanceof Error) return undefined;
  const seen = await sighted(rule, group, result.samples, slotMs, ports);
  return seen instanceof Error ? undefined : new Map(seen.map((each) => [each.labels.key(), each]));
}

/** Alertmanager shows the annotations of the last message, also of the one that resolves an alert. So they are made again. */
async function annotated(
  group: RuleGroup,
  rule: AlertingRule,
  stored: readonly Alert[],
  slotMs: number,
  ports: EvaluationPorts,
): Promise<Alerts> {
  const alerts = new Map(stored.map((alert) => [alert.labels.key(), alert]));
  const bare = new Map(alerts);
  const take = (sighting: Sighting | undefined, alert: Alert | undefined): void => {
    if (!sighting || !alert) return;
    alerts.set(alert.labels.key(), { ...alert, ...sighting });
    bare.delete(alert.labels.key());
  };
  const newestFirst = [...Map.groupBy(stored, ({ seenAtMs }) => seenAtMs)].sort(([a], [b]) => b - a);
  for (const [seenAtMs, ofSlot] of newestFirst.slice(0, annotatedSlotsMax)) {
    const seen = await sightedAt(group, rule, seenAtMs, ports);
    for (const alert of ofSlot) take(seen?.get(alert.labels.key()), alert);
  }
  // The samples are gone, or the expression has changed. The templates still have the labels, but no value.
  const samples = [...bare.values()].map(({ labels, value }) => ({ labels, timeMs: slotMs, value }));
  const guessed = await sighted({ ...rule, labelTemplates: [] }, group, samples, slotMs, ports);
  for (const sighting of guessed instanceof Error ? [] : guessed) take(sighting, bare.get(sighting.labels.key()));
  return alerts;
}

interface CompletionSearch {
  readonly id: string;
  readonly fromMs: number;
}

/** For each rule its completions from `fromMs` to `toMs`, the oldest first. */
export async function completionsOf(
  group: RuleGroup,
  searches: readonly CompletionSearch[],
  toMs: number,
  { storage }: EvaluationPorts,
): ReturnType<RuleStorage['read']> {
  if (searches.length === 0) return [];
  return storage.read(
    searches.map(({ id, fromMs }) => ({ labels: completionOf(group, id, 0, 0).labels, fromMs, toMs })),
  );
}

export async function newestCompletions(
  ...search: Parameters<typeof completionsOf>
): Promise<(RuleSample | undefined)[]> {
  const all = await completionsOf(...search);
  return all.map((completions) => completions.at(-1));
}
