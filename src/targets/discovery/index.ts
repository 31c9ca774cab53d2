export { Discoveries } from './discoveries.ts';
export { DiscoveryMemory, textBytes } from './memory.ts';
export { WorkPacer } from './pacer.ts';
export type { FoundGroup, TargetSource } from './source.ts';
