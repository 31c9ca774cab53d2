export { Findings, type ProofFinding } from './findings.ts';
export { HistoryProof, rangeOf } from './history.ts';
export { proveLive, watchedMs } from './live.ts';
export type { Interval } from './side.ts';
export { type SideAddresses, ProofSides } from './sides.ts';
