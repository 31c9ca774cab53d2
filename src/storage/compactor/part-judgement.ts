// Decides at a start what to do with parts on which MANIFEST and parts/ disagree.
//
// A part is only deleted if its samples are certainly elsewhere, or were removed on purpose. In doubt it is used again. That is harmless,
// because samples are a set, and deletes apply to it like to any other part.
//
// This file only decides; part-recovery.ts reads the facts and carries out the decision.
import type { PartEntry } from '../manifest/manifest-edit.ts';
import type { PartMeta } from '../part/index.ts';

export interface PartFacts {
  /** The parts that MANIFEST names. */
  readonly named: ReadonlyMap<number, PartEntry>;
  /** The directories in parts/; undefined if a part is incomplete or damaged. */
  readonly found: ReadonlyMap<number, PartMeta | undefined>;
  /** MANIFEST has decided about all parts with lower numbers than this. */
  readonly nextPartId: number;
  /** False if MANIFEST may have lost edits. */
  readonly isComplete: boolean;
  /** Generations whose WAL still exists. It is only removed after the parts of the generation were committed. */
  readonly walGenerations: ReadonlySet<number>;
  /** Samples before this were removed because of the size limit. The age limit does not count here: the clock may be wrong. */
  readonly horizonMs: number;
}

export interface PartJudgement {
  /** Complete and committed parts that MANIFEST must name again. */
  readonly adopt: readonly number[];
  /** Directories to delete: their samples are in other parts or in the WAL, or were removed on purpose. */
  readonly obsolete: readonly number[];
  /** Unreadable directories that may have held samples nobody else has. */
  readonly aside: readonly number[];
  /** Parts that MANIFEST names and that are rightly missing: they were merged into an existing part, or removed by retention. */
  readonly gone: readonly number[];
  /** Parts that MANIFEST names and that are lost. */
  readonly missing: readonly number[];
}

export function judgeParts(facts: PartFacts): PartJudgement {
  const { named, found, nextPartId, isComplete, horizonMs } = facts;
  const absent = [...named.keys()].filter((id) => !found.has(id));
  // If a part that MANIFEST names is missing, MANIFEST may also be wrong about parts that it does not name.
  const isTrusted = isComplete && absent.length === 0;
  const adopt: number[] = [];
  const obsolete: number[] = [];
  const aside: number[] = [];
  const replaced = new Set<number>();
  // Newest first, because a merged part decides about its inputs.
  for (const id of [...found.keys()].sort((a, b) => b - a)) {
    const meta = found.get(id);
    if (!named.has(id)) {
      if ((isTrusted && id < nextPartId) || replaced.has(id)) obsolete.push(id);
      else if (!meta) (isTrusted ? obsolete : aside).push(id);
      else if (isHeldElsewhere(meta, facts, replaced)) obsolete.push(id);
      else adopt.push(id);
      if (adopt.at(-1) !== id) continue;
    }
    for (const input of meta?.replaces ?? []) replaced.add(input);
  }
  // Earlier releases did not record the inputs of a merge. Its result is therefore taken to replace all missing parts in its window.
  const windows = adopt.flatMap((id) => {
    const meta = found.get(id);
    return meta && meta.generation === undefined && meta.replaces === undefined ? [meta] : [];
  });
  const isGone = (id: number): boolean => {
    const { startMs, endMs, maxTimeMs } = named.get(id) as PartEntry;
    return maxTimeMs < horizonMs || windows.some((merged) => merged.startMs <= startMs && endMs <= merged.endMs);
  };
  const replacedNamed = [...replaced].filter((id) => named.has(id));
  obsolete.push(...replacedNamed.filter((id) => found.has(id)));
  const gone = new Set([...replacedNamed, ...absent.filter(isGone)]);
  return { adopt, obsolete, aside, gone: [...gone], missing: absent.filter((id) => !gone.has(id)) };
}

/** Whether the part was written but never committed, so that everything it was made from still exists. */
function isHeldElsewhere(
  { generation, replaces }: PartMeta,
  { found, isComplete, walGenerations }: PartFacts,
  replaced: ReadonlySet<number>,
): boolean {
  if (generation !== undefined) return isComplete && walGenerations.has(generation);
  // A piece from another node replaces nothing.
  if (replaces === undefined || replaces.length === 0) return false;
  return replaces.every((id) => found.get(id) !== undefined && !replaced.has(id));
}
