export { type ReceiverFailure, receiverText } from './endpoint.ts';
export type { EntryReport } from './entry-sender.ts';
export { type ArrivingBatch, Forwarder, type ForwardReport, type LostBatches, removedKeptMs } from './forwarder.ts';
export {
  areUsual,
  type ForwardGap,
  type GapExtent,
  type GapReason,
  liesWithin,
  queuedBetween,
  type SampleTimes,
  spanning,
} from './gaps.ts';
export type { HeardDebt, MemberDebt, MemberStore } from './member-debts.ts';
export { outcomesOf } from './round.ts';
export { everySeries, holdSeries } from './held-series.ts';
export { HistorySender } from './history.ts';
export type { RetriedFailure } from './receiver.ts';
