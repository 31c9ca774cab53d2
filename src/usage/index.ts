export { unreadDaysMin } from './days.ts';
export { ReadNoter, ruleReader } from './noter.ts';
export { anyTenant, type PlainRecord } from './plain-record.ts';
export { RecordExchange, type RecordExchangeOptions } from './record-exchange.ts';
export { RecordFile, type RecordFileOptions } from './record-file.ts';
export { type NotedRead, UsageRecord } from './record.ts';
export { type ReportOrder, usageReport } from './report.ts';
