// Loaded before each test file, and before each of its threads.
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { root } from './runtime.mjs';

// Otherwise each of hundreds of processes strips the types of the same sources again.
enableCompileCache(join(root, 'build', 'test-compile-cache'));

if (isMainThread) {
  const [{ configureGlobal }, { testSeed }] = await Promise.all([
    import('fast-check'),
    import('../test/support/seeds.ts'),
  ]);
  configureGlobal({ seed: testSeed });
}
