// Random ids of deletes, traces and spans.
import type { Random } from '../ports/index.ts';

/** Two hexadecimal digits for each of `bytesCount` random bytes. */
export function randomHex(random: Random, bytesCount: number): string {
  const bytes = Buffer.alloc(bytesCount);
  random.fill(bytes);
  return bytes.toString('hex');
}
