export { LimitsService } from './service.ts';
export { shownEntries } from './retention-entries.ts';
export { questionsTo } from './series-service.ts';
