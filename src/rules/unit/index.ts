export { runUnitTests, type UnitTestFiles } from './run.ts';
