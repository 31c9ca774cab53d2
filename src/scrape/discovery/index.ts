export { Discoveries } from './discoveries.ts';
export type { TargetSource } from './source.ts';
