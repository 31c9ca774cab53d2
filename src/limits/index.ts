// Reads the document `limits` (docs/operating/limits.md). Its rules are applied where the data is:
//
// - storage/active-series/: which limit holds for a series (series-rules.ts), and which new series are dropped or refused (admission.ts).
// - storage/ingester/sample-age.ts: which samples `max_sample_age` refuses.
// - model/selector-retention.ts and storage/retention/: which samples an entry of `retention` hides, and when they are removed.
// - server/limits/: gives each new text of the document to those two, and shows operators what follows from it.
export type { Limits, RetentionEntry, TenantLimits } from './limits.ts';
export { limitsAt, limitsSection, parseLimits, readStoredLimits, selectorShape } from './parse.ts';
export { voidEntriesOf, voidEntryRefusal } from './void-entries.ts';
