export { backfill } from './fill.ts';
export { admit, previewReplacement } from './replacement.ts';
export { rulesReadBy } from './sources.ts';
