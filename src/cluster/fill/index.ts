export { FilledPartitions } from './filled.ts';
export { Filler } from './filler.ts';
export type { HandOver } from './hand-over.ts';
export { type FillStatus, fillStatusCodec } from './progress.ts';
export { createFillCounters, type FillCounters } from './questions.ts';
