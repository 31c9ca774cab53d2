export { type ReceiverFailure, receiverText } from './endpoint.ts';
export type { EntryReport } from './entry-sender.ts';
export { Forwarder, type ForwardReport, removedKeptMs } from './forwarder.ts';
export type { ForwardGap, GapExtent, GapReason } from './gaps.ts';
export { everySeries, holdSeries } from './held-series.ts';
export { HistorySender } from './history.ts';
export type { RetriedFailure } from './receiver.ts';
