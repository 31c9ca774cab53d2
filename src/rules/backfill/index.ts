export { backfill } from './fill.ts';
export { admit, previewReplacement } from './replacement.ts';
