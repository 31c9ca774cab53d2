export { Discoveries } from './discoveries.ts';
export { DiscoveryMemory, textBytes } from './memory.ts';
export { WorkPacer } from './pacer.ts';
export { LabelDraft } from './label-draft.ts';
export type { FoundGroup, FoundTarget, SourcePorts, TargetSource } from './source.ts';
