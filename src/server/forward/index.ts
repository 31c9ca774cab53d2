export type { ClosedGaps, ForwardedLabels, ForwardIntake, MadeBatches } from './protocol.ts';
export { ForwardService } from './service.ts';
