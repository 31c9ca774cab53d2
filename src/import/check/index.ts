export { earlierImportText } from './advice.ts';
export { checkPlan, StreamCheck } from './check.ts';
