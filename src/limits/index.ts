export type { Limits, PlainSelector, RetentionEntry, TenantLimits } from './limits.ts';
export { limitsAt, parseLimits } from './parse.ts';
