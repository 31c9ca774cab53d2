export { queueDirectory } from './files.ts';
export type { QueuedBatch } from './records.ts';
