// Loaded before each test file, and before each of its threads.
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { isMainThread } from 'node:worker_threads';
import { root } from './runtime.mjs';
import { noteCpuTimeAtExit } from './test-times.mjs';
import { isLong } from './tiers.mjs';

// What `collectBuffersWithHeap` does for a node. Without it, a test that opens hundreds of stores spends most of its time on collecting
// garbage. A quick test would lose by it, because V8 then compiles Node's own modules again. The cache below depends on V8's flags,
// so this comes first, and imports no source.
if (isMainThread && isLong(process.argv[1] ?? '') && process.versions.v8.startsWith('13.6.'))
  setFlagsFromString('--external-memory-accounted-in-global-limit');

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
