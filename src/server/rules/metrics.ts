// The metrics of rules and notifications. Each node counts what it has done itself.
import { hashText, secondMs } from '../../base/index.ts';
import { groupDocumentName } from '../../documents/index.ts';
import { defaultTenant } from '../../model/index.ts';
import { type AlertQueue, failingRulesOf, groupLabelNames, type GroupRunner } from '../../rules/index.ts';
import { familiesOf, type MetricFamily, type MetricRow } from '../common/metric-registry.ts';

const ofGroups = (nowMs: number): readonly MetricRow<GroupRunner>[] => [
  ['timbala_rule_evaluations_total', 'Evaluations of rules.', ({ evaluator }) => evaluator.counts.evaluations],
  [
    'timbala_rule_evaluation_failures_total',
    'Evaluations of rules that ended with an error.',
    ({ evaluator }) => evaluator.counts.failures,
  ],
  [
    'timbala_rule_results_total',
    'Recorded samples and active alerts of all evaluations.',
    ({ evaluator }) => evaluator.counts.samples,
  ],
  ['timbala_rule_slots_total', 'Evaluations of rule groups by this node.', ({ counts }) => counts.slots],
  [
    'timbala_rule_slots_taken_over_total',
    'Evaluations of rule groups that failed over to this node from another member.',
    ({ counts }) => counts.takenOver,
  ],
  [
    'timbala_rule_slots_failed_total',
    'Evaluations of rule groups in which this node could not query or write.',
    ({ counts }) => counts.failed,
  ],
  [
    'timbala_rule_slots_missed_total',
    'Evaluation times that were skipped because they were too far in the past.',
    ({ counts }) => counts.missed,
  ],
  [
    'timbala_rule_group_failing_rules',
    'Rules of the group that keep failing on this node.',
    (runner) => failingRulesOf(runner, nowMs).length,
  ],
  [
    'timbala_rule_group_interval_seconds',
    'Evaluation interval of the group.',
    ({ group }) => group.intervalMs / secondMs,
  ],
  [
    'timbala_rule_group_last_slot_seconds',
    'The last evaluation time of the group on this node, Unix seconds.',
    ({ last }) => last && last.slotMs / secondMs,
  ],
  [
    'timbala_rule_group_last_duration_seconds',
    'Duration of the last evaluation of the group.',
    ({ last }) => last && last.durationMs / secondMs,
  ],
];

const ofAlertmanagers: readonly MetricRow<AlertQueue>[] = [
  ['timbala_notifications_sent_total', 'Alerts that an Alertmanager has accepted.', ({ counts }) => counts.sent],
  ['timbala_notifications_errors_total', 'Alerts in requests that have failed.', ({ counts }) => counts.failed],
  [
    'timbala_notifications_dropped_total',
    'Alerts that were not sent, because their queue was too long or too slow.',
    ({ counts }) => counts.dropped,
  ],
  ['timbala_notifications_queue_length', 'Alerts that wait for an Alertmanager.', ({ length }) => length],
];

/** These metrics belong to `default`, so they must not have the names that other tenants have chosen. */
const groupLabels = ({ group }: GroupRunner): string[] =>
  group.tenant === defaultTenant
    ? [groupLabelNames.namespace, group.namespace, groupLabelNames.group, group.group]
    : ['tenant', group.tenant, groupLabelNames.group, hashText(groupDocumentName(group)).slice(0, 16)];

export const ruleFamilies = (
  runners: readonly GroupRunner[],
  queues: readonly AlertQueue[],
  nowMs: number,
): MetricFamily[] => [
  ...familiesOf(ofGroups(nowMs), runners, groupLabels),
  // Two entries of the file may name one address.
  ...familiesOf(ofAlertmanagers, [...new Map(queues.map((queue) => [queue.url, queue])).values()], ({ url }) => [
    'alertmanager',
    url,
  ]),
];
