// The seeds of random tests. They are the same in every run, unless TIMBALA_TEST_SEED chooses others. A test that depends on its very
// cases, such as one that once found a fault, names its seed itself.
import { SeededRandom } from '../../src/base/index.ts';

export const testSeed = Number(process.env['TIMBALA_TEST_SEED'] ?? 1);

/** How many seeds or random cases a test takes: in CI, and in `npm run test:all`, which sets TIMBALA_TEST_ALL. */
export const casesCount = (inCi: number, inAll: number): number => (process.env['TIMBALA_TEST_ALL'] ? inAll : inCi);

/** No two values of TIMBALA_TEST_SEED share any of them. */
export function testSeeds(count: number): number[] {
  return Array.from({ length: count }, (_, index) => (testSeed - 1) * count + index + 1);
}

/** `stream`: below 100; tests with different ones get different numbers. */
export function testRandom(stream = 1): SeededRandom {
  return new SeededRandom((testSeed - 1) * 100 + stream);
}
