// The metrics of rules and notifications. Each node counts what it has done itself.
import { hashText, secondMs } from '../../base/index.ts';
import { groupDocumentName } from '../../documents/index.ts';
import { defaultTenant } from '../../model/index.ts';
import type { AlertQueue, GroupRunner } from '../../rules/index.ts';
import type { MetricFamily } from '../metrics/registry.ts';

type Row<Subject> = readonly [name: string, help: string, valueOf: (subject: Subject) => number | undefined];

const ofGroups: readonly Row<GroupRunner>[] = [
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
  ['timbala_rule_slots_total', 'Slots of groups that this node has evaluated.', ({ counts }) => counts.slots],
  [
    'timbala_rule_slots_taken_over_total',
    'Those of them that another owner should have evaluated.',
    ({ counts }) => counts.takenOver,
  ],
  [
    'timbala_rule_slots_failed_total',
    'Attempts at a slot in which this node could not query or write.',
    ({ counts }) => counts.failed,
  ],
  [
    'timbala_rule_slots_missed_total',
    'Slots that were passed over because they were too old.',
    ({ counts }) => counts.missed,
  ],
  ['timbala_rule_group_interval_seconds', 'Time between two slots.', ({ group }) => group.intervalMs / secondMs],
  [
    'timbala_rule_group_last_slot_seconds',
    'The last slot that this node has evaluated, Unix seconds.',
    ({ last }) => last && last.slotMs / secondMs,
  ],
  ['timbala_rule_group_last_duration_seconds', 'How long that took.', ({ last }) => last && last.durationMs / secondMs],
];

const ofAlertmanagers: readonly Row<AlertQueue>[] = [
  ['timbala_notifications_sent_total', 'Alerts that an Alertmanager has accepted.', ({ counts }) => counts.sent],
  ['timbala_notifications_errors_total', 'Alerts in requests that have failed.', ({ counts }) => counts.failed],
  [
    'timbala_notifications_dropped_total',
    'Alerts that were not sent, because their queue was too long or too slow.',
    ({ counts }) => counts.dropped,
  ],
  ['timbala_notifications_queue_length', 'Alerts that wait for an Alertmanager.', ({ length }) => length],
];

function familiesOf<Subject>(
  rows: readonly Row<Subject>[],
  subjects: readonly Subject[],
  labelsOf: (subject: Subject) => string[],
): MetricFamily[] {
  return rows.map(([name, help, valueOf]) => ({
    name,
    help,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    samples: subjects.flatMap((subject) => {
      const value = valueOf(subject);
      return value === undefined ? [] : { suffix: '', labels: labelsOf(subject), value };
    }),
  }));
}

/** These metrics belong to `default`, so they must not have the names that other tenants have chosen. */
const groupLabels = ({ group }: GroupRunner): string[] =>
  group.tenant === defaultTenant
    ? ['namespace', group.namespace, 'group', group.group]
    : ['tenant', group.tenant, 'group', hashText(groupDocumentName(group)).slice(0, 16)];

export const ruleFamilies = (runners: readonly GroupRunner[], queues: readonly AlertQueue[]): MetricFamily[] => [
  ...familiesOf(ofGroups, runners, groupLabels),
  // Two entries of the file may name one address.
  ...familiesOf(ofAlertmanagers, [...new Map(queues.map((queue) => [queue.url, queue])).values()], ({ url }) => [
    'alertmanager',
    url,
  ]),
];
