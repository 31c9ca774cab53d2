export { runUnitTests } from './run.ts';
