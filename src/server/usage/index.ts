export { ReadNoter, ruleReader } from './noter.ts';
export type { NotedRead } from './record.ts';
export { type ReportOrder, usageReport } from './report.ts';
export { UsageService } from './service.ts';
