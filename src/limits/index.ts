export type { Limits, RetentionEntry, TenantLimits } from './limits.ts';
export { limitsAt, parseLimits } from './parse.ts';
