// The state of the storage that a session has pinned, and the share of it that one request searches.
import type { Check } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import type { Catalog, GenerationView, HeadSnapshot } from '../protocol.ts';
import type { HorizonKind } from '../retention/horizons.ts';
import type { OpenStore } from './open-store.ts';

export interface ReadControl {
  check(): void;
  addBytes(count: number): void;
}

export interface View {
  readonly snapshot: HeadSnapshot;
  readonly catalog: Catalog;
  readonly horizonMs: number;
}

/** The parts and generations that overlap the range of a request. */
export interface Overlap {
  readonly parts: readonly PartEntry[];
  readonly generations: readonly GenerationView[];
}

/** One attempt to answer a request, without the parts that are known to be damaged. */
export interface Search extends Overlap {
  readonly store: OpenStore;
  readonly view: View;
  readonly horizon: HorizonKind;
  readonly control: ReadControl;
  /** That of `control`. */
  readonly check: Check;
}

/** Parts, then generations, each in the order of their first samples. */
export function overlapping({ snapshot, catalog, horizonMs }: View, startMs: number, endMs: number): Overlap {
  const fromMs = Math.max(startMs, horizonMs);
  const parts = catalog.parts
    .filter(({ minTimeMs, maxTimeMs }) => minTimeMs <= endMs && maxTimeMs >= fromMs)
    .sort((a, b) => a.minTimeMs - b.minTimeMs || a.id - b.id);
  const generations = snapshot.generations
    // Samples that came after the snapshot need not be found.
    .filter(({ minMs, maxMs }) => minMs <= endMs && maxMs >= fromMs)
    .sort((a, b) => a.generation - b.generation);
  return { parts, generations };
}
