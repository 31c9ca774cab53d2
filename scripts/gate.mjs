export const gateFiles = ['test/crash/crash.long.test.ts'];
