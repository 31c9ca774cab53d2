// The series that nodes store about themselves. Their timestamps come from a node's own clock. They belong to the tenant `default`.
import type { Labels } from './labels.ts';
import { Matcher } from './matcher.ts';
import { defaultTenant, tenantMatcher } from './tenants.ts';

/** Their label `job`. */
export const ownJob = 'timbala';

export const ownMetrics: readonly Matcher[] = [new Matcher('job', '=', ownJob), tenantMatcher([defaultTenant])];

export const isOwnMetric = (labels: Labels): boolean => ownMetrics.every((matcher) => matcher.matchesLabels(labels));

/**
 * The series in which the rules of all tenants keep their state. Two sites with the same rules write other values into them. `ALERTS` is
 * not among them, because it is a result.
 */
export const ruleState: readonly Matcher[] = [
  new Matcher('__name__', '=~', 'timbala_rule_group_slot|timbala_rule_evaluated|timbala_alert_since|ALERTS_FOR_STATE'),
];

export const isRuleState = (labels: Labels): boolean => ruleState.every((matcher) => matcher.matchesLabels(labels));

/** The series that a store writes for itself, in two shares that do not overlap. */
export const localShares = { own: ownMetrics, rules: ruleState } as const;
export type LocalShare = keyof typeof localShares;

/** An alert about an own metric has its label `job`, so the state of that alert counts as `own`. */
export function localShareOf(labels: Labels): LocalShare | undefined {
  if (isOwnMetric(labels)) return 'own';
  return isRuleState(labels) ? 'rules' : undefined;
}
