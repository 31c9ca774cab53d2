// Loaded before each test file. Property tests get a fixed seed, so that the same code always has the same result.
// TIMBALA_TEST_SEED chooses another one.
import { isMainThread } from 'node:worker_threads';

if (isMainThread) (await import('fast-check')).configureGlobal({ seed: Number(process.env.TIMBALA_TEST_SEED ?? 1) });
