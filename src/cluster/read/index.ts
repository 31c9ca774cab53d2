export type { AgreementRound } from './agreed-survey.ts';
export type { ReadCounters } from './counters.ts';
export { planAlone } from './plan-alone.ts';
export type { PlanInput } from './plan-input.ts';
export { planEverything, type ReadPlan } from './plan.ts';
export type { ReadEvent, ReadStream, WantedOfShared } from './read-stream.ts';
export type { Share } from './shares.ts';
export { type ClusterRead, ClusterReader, type ReadOptions } from './reader.ts';
