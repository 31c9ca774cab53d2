// Seeded damage to valid inputs, for the tests of parsers (docs/contributing.md#mutated-input).
import assert from 'node:assert/strict';
import { errorMessage, isBug, present, type SeededRandom, TimbalaError } from '../../src/base/index.ts';
import { casesCount, testRandom } from './seeds.ts';

/** They begin or end lengths, varints and numbers. */
const edgeBytes = [0, 1, 0x7f, 0x80, 0xff];
const cpuMsMax = 1000;

/** One to three edits: a flipped bit, other bytes, a run of large ones, a gap, a copy from elsewhere, or an early end. */
export function mutated(valid: Uint8Array, random: SeededRandom): Uint8Array<ArrayBuffer> {
  const bytes = [...valid];
  for (let count = 1 + random.below(3); count > 0; count--) {
    const at = random.below(bytes.length + 1);
    const from = random.below(bytes.length + 1);
    const length = 1 + random.below(9);
    const edits = [
      () => bytes.splice(at, 1, (bytes[at] ?? 0) ^ (1 << random.below(8))),
      () => bytes.splice(at, 1, random.below(256)),
      () => bytes.splice(at, 1, edgeBytes[random.below(edgeBytes.length)] ?? 0),
      () => bytes.fill(0xff, at, at + length),
      () => bytes.splice(at, length),
      () => bytes.splice(at, 0, ...bytes.slice(from, from + length)),
      () => bytes.splice(Math.max(at, from)),
    ];
    edits[random.below(edits.length)]?.();
  }
  return Uint8Array.from(bytes);
}

/**
 * Each mutation of a valid input must be read, or be refused with one of the `codes`, and quickly. Both must happen, or the mutations
 * would not get past the first check.
 */
export async function assertSurvivesMutations(
  valid: readonly Uint8Array[],
  codes: RegExp,
  read: (bytes: Uint8Array<ArrayBuffer>, index: number) => unknown,
): Promise<void> {
  const random = testRandom();
  const counts = { read: 0, refused: 0 };
  for (const [index, bytes] of valid.entries()) await read(new Uint8Array(bytes), index);
  for (let count = casesCount(3000, 100_000); count > 0; count--) {
    const index = random.below(valid.length);
    const bytes = mutated(present(valid[index], 'an input'), random);
    const shown = Buffer.from(bytes).toString('hex').slice(0, 2000);
    const before = process.threadCpuUsage();
    try {
      await read(bytes, index);
      counts.read++;
    } catch (error) {
      const isExpected = codes.test(error instanceof TimbalaError ? error.code : errorMessage(error)) && !isBug(error);
      if (!isExpected) throw new Error(`input ${index} was changed to ${shown}`, { cause: error });
      counts.refused++;
    }
    assert.ok(process.threadCpuUsage(before).user < 1000 * cpuMsMax, `${shown} takes too long`);
  }
  assert.ok(counts.read > 0 && counts.refused > 0, JSON.stringify(counts));
}
