// Decides when and where queries, rules and other members' reads run (docs/scheduler.md). Read jobs.ts, state.ts and decide.ts first.
export { decide } from './decide.ts';
export {
  type Job,
  jobPolicies,
  type MemoryLimit,
  type MemoryUse,
  memoryUses,
  queriesWaitingMax,
  queryStuckMs,
  queryTimeoutMs,
  type RuleKind,
  type WorkerId,
} from './jobs.ts';
export { type JobTicket, Scheduler } from './scheduler.ts';
export {
  firstState,
  type JobRefusal,
  type JobStart,
  type MemoryAction,
  type SchedulerAction,
  type SchedulerEvent,
} from './state.ts';
