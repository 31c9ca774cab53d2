export { RepairAnswerer } from './answerer.ts';
export { Backoff } from './backoff.ts';
export { CellDigests } from './cell-digests.ts';
export type { RepairFailure } from './failures.ts';
export { Leases } from './leases.ts';
export { Pacer } from './pacer.ts';
export { checkQuestion, createRepairCounters, type RepairCounters } from './questions.ts';
export { Repairer } from './repairer.ts';
