export type { GeneratedSettings } from './generated-folder.ts';
export { lostLabelProblems } from './objects.ts';
export { OperatorService } from './service.ts';

/** For `timbala config check`, which needs no worker. */
export const loadGenerated = async () => ({
  ...(await import('./generated-folder.ts')),
  ...(await import('./generated-file.ts')),
});
