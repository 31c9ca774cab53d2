export type { ReadCounters } from './counters.ts';
export { PinnedSurvey } from './pinned-survey.ts';
export type { PlanInput } from './plan-input.ts';
export { planEverything, type ReadPlan } from './plan.ts';
export type { AskedRead } from './planner.ts';
export { PushDownPlans } from './push-down-plans.ts';
export { type ClusterRead, ClusterReader, type OwnShare } from './reader.ts';
export type { ClusterRequest, PlanEvent, ReadEvent, ReadStream, Vouched, WantedOfOverlaps } from './request.ts';
