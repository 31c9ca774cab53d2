// The series that nodes store about themselves. Their timestamps come from a node's own clock. They belong to the tenant `default`.
import type { Labels } from './labels.ts';
import { Matcher } from './matcher.ts';
import { defaultTenant, tenantMatcher } from './tenants.ts';

/** Their label `job`. */
export const ownJob = 'timbala';

export const ownMetrics: readonly Matcher[] = [new Matcher('job', '=', ownJob), tenantMatcher([defaultTenant])];

export const isOwnMetric = (labels: Labels): boolean => ownMetrics.every((matcher) => matcher.matchesLabels(labels));
