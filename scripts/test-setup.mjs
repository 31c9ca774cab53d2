// Loaded before each test file, and before each of its threads.
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { root } from './runtime.mjs';
import { noteCpuTimeAtExit } from './test-times.mjs';

// Otherwise each of hundreds of processes strips the types of the same sources again.
enableCompileCache(join(root, 'build', 'test-compile-cache'));

if (isMainThread) {
  noteCpuTimeAtExit();
  const [{ configureGlobal }, { testSeed }, { bugTally }] = await Promise.all([
    import('fast-check'),
    import('../test/support/seeds.ts'),
    import('../src/node/bug-log.ts'),
  ]);
  // Real workers log a bug, and go on.
  process.on('exit', () => {
    if (bugTally().count > 0) process.exitCode = 1;
  });
  configureGlobal({ seed: testSeed });
}
