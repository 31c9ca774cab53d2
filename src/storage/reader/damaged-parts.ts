// The parts that a query could not read: damaged ones, and moved ones while their bucket is away. The query leaves out what cannot be read,
// and reports it. Its caller then asks other copies, fails, or passes a partial answer on to a client that has asked for one.
//
// Only queries use this. When replicas compare or copy samples, they must not take damage for missing samples.
import { errorMessage, hasCode } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { damagedPartId, isPartDamage } from '../part/index.ts';
import { DoubtedSamples } from './sources.ts';

export class DamagedParts {
  /** By part. */
  readonly #warnings = new Map<number, string>();
  /** Warnings of other samples that are known to be missing. */
  readonly lacks = new Set<string>();
  /** Parts that the query leaves out completely. */
  readonly #left = new Set<number>();
  /** One warning for all moved parts: they fail together. */
  #away: { minTimeMs: number; maxTimeMs: number; readonly reason: string } | undefined;

  isLeftOut({ id }: PartEntry): boolean {
    return this.#left.has(id);
  }

  /** Notes that something in the part cannot be read. Throws all other errors. */
  add(entry: PartEntry, error: unknown): void {
    if (hasCode(error, 'BUCKET_UNAVAILABLE')) {
      const away = (this.#away ??= { minTimeMs: Infinity, maxTimeMs: -Infinity, reason: errorMessage(error) });
      away.minTimeMs = Math.min(away.minTimeMs, entry.minTimeMs);
      away.maxTimeMs = Math.max(away.maxTimeMs, entry.maxTimeMs);
      return;
    }
    if (!isPartDamage(error)) throw error;
    if (this.#warnings.has(entry.id)) return;
    const what = `${missing(entry)}${error instanceof DoubtedSamples ? ' or wrong' : ''}`;
    this.#warnings.set(entry.id, `data file ${entry.id} is damaged; ${what} (${errorMessage(error)})`);
  }

  /** Leaves out the part that the error names. Throws the error if it names none of `parts`, or one that is left out already. */
  leaveOut(parts: readonly PartEntry[], error: unknown): void {
    const id = damagedPartId(error);
    const entry = parts.find((each) => each.id === id);
    if (!entry || this.#left.has(entry.id)) throw error;
    this.add(entry, error);
    this.#left.add(entry.id);
  }

  warnings(): string[] {
    const damaged = [...this.#warnings.values(), ...this.lacks];
    const away = this.#away;
    return away ? [...damaged, `the bucket can't be read; ${missing(away)} (${away.reason})`] : damaged;
  }
}

export function missing({ minTimeMs, maxTimeMs }: Pick<PartEntry, 'minTimeMs' | 'maxTimeMs'>): string {
  const [from, to] = [minTimeMs, maxTimeMs].map((timeMs) => new Date(timeMs).toISOString());
  return `samples from ${from} to ${to} may be missing`;
}
