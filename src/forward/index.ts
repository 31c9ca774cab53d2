export type { EntryReport } from './entry-sender.ts';
export { Forwarder, type ForwardReport, removedKeptMs } from './forwarder.ts';
export type { ForwardGap, GapReason } from './gaps.ts';
export { HistorySender, holdSeries, receiverText } from './history.ts';
