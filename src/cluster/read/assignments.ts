// Remembers which nodes serve which partitions, and derives each assignment from the most similar one before. So a changed mark
// costs the work of its partition, and a new suspect that of the partitions which it owns or marks. Everything is worked out only
// for the first read under a topology, and for the first one without a certain member.
//
// Layers of marks never change, and are recognised by their identity. Bitmaps that were given out never change either.
import type { NodeName } from '../contracts.ts';
import type { OwnerToken } from '../decisions.ts';
import { forEachDifference, type HeardLayer } from '../marks/index.ts';
import { CopiedOnWrite } from './bitmaps.ts';
import type { HeardMarks, PlanInput } from './plan-input.ts';

/** After an outage of days, many windows have marks, and each query looks at all of them. */
export const assignmentsRemembered = 256;

/** The nodes that mark a partition, and the owners that each of their marks lists. */
export type Markers = ReadonlyMap<NodeName, readonly (readonly OwnerToken[])[]>;

export interface SourceChoice {
  readonly sources: readonly NodeName[];
  /** No owner can serve the partition. */
  readonly isOwnerless: boolean;
}

/** Decides for one partition. It may depend on `input.heard` only through its keys. */
export type ChooseSources = (input: PlanInput, owners: readonly NodeName[], markers: Markers) => SourceChoice;

export interface PartitionAssignment {
  /** None is empty. */
  readonly shares: ReadonlyMap<NodeName, Readonly<CopiedOnWrite>>;
  readonly ownerless: Readonly<CopiedOnWrite>;
}

/** All on which an assignment depends. */
interface Basis {
  /** What bears on every partition: which members were heard, and which may be skipped. */
  readonly terms: string;
  readonly suspects: ReadonlySet<NodeName>;
  /** The windows whose marks count. Undefined stands for the marks of whole partitions. */
  readonly windows: ReadonlySet<number | undefined>;
  /** The layers of these windows. */
  readonly marks: ReadonlyMap<NodeName, HeardMarks>;
}

interface Remembered extends Basis {
  readonly assignment: PartitionAssignment;
}

/** Valid for one topology and one reading node. */
export class Assignments {
  readonly #choose: ChooseSources;
  /** The last used comes first. */
  #known: Remembered[] = [];

  constructor(choose: ChooseSources) {
    this.#choose = choose;
  }

  /** The assignment that heeds the marks of these windows, and those of whole partitions. The same object while nothing changes. */
  of(input: PlanInput, windowStarts: readonly number[]): PartitionAssignment {
    const basis = basisOf(input, windowStarts);
    const { base, isSuperseded } = this.#nearest(basis);
    const changed = base
      ? changedPartitions(input, base, basis)
      : Array.from({ length: input.partitionsCount }, (_, at) => at);
    const assignment =
      base && changed.length === 0 ? base.assignment : this.#workOut(input, basis, changed, base?.assignment);
    if (input.counters) input.counters.plannedPartitions += changed.length;
    const others = isSuperseded ? this.#known.filter((each) => each !== base) : this.#known;
    this.#known = [{ ...basis, assignment }, ...others.slice(0, assignmentsRemembered - 1)];
    return assignment;
  }

  /** `isSuperseded`: nothing but its marks can differ. */
  #nearest({ terms, suspects, windows }: Basis): { base: Remembered | undefined; isSuperseded: boolean } {
    let [base, distanceMin]: [Remembered | undefined, number] = [undefined, Number.POSITIVE_INFINITY];
    for (const each of this.#known) {
      if (each.terms !== terms || !each.windows.isSubsetOf(windows)) continue;
      const distance = windows.size - each.windows.size + suspects.symmetricDifference(each.suspects).size;
      if (distance < distanceMin) [base, distanceMin] = [each, distance];
    }
    return { base: base ?? this.#known.find((each) => each.terms === terms), isSuperseded: distanceMin === 0 };
  }

  /** Partitions with the same owners and the same marks are decided once. */
  #workOut(
    input: PlanInput,
    { marks }: Basis,
    partitions: readonly number[],
    base: PartitionAssignment | undefined,
  ): PartitionAssignment {
    const empty = { bitmap: new Uint8Array((input.partitionsCount + 7) >> 3), count: 0 };
    const shares = new Map(
      Array.from(marks.keys(), (name) => [name, new CopiedOnWrite(base?.shares.get(name) ?? empty)]),
    );
    const ownerless = new CopiedOnWrite(base?.ownerless ?? empty);
    const outdated = base ? [...shares.values(), ownerless] : [];
    const layers = [...marks].flatMap(([name, own]) => Array.from(own.values(), (layer) => ({ name, layer })));
    const kinds = kindsOf(partitions, layers);
    const decided = new Map<readonly NodeName[], Map<number, readonly CopiedOnWrite[]>>();
    for (let index = 0; index < partitions.length; index++) {
      const [partition, kind] = [partitions[index] as number, kinds[index] as number];
      const owners = input.owners(partition);
      let byKind = decided.get(owners);
      if (!byKind) decided.set(owners, (byKind = new Map()));
      let holders = byKind.get(kind);
      if (!holders) {
        const { sources, isOwnerless } = this.#choose(input, owners, markersOf(partition, layers));
        holders = [...sources.map((name) => shares.get(name) as CopiedOnWrite), ...(isOwnerless ? [ownerless] : [])];
        byKind.set(kind, holders);
      }
      for (const each of outdated) if (!holders.includes(each)) each.set(partition, false);
      for (const each of holders) each.set(partition, true);
    }
    return { shares: new Map([...shares].filter(([, { count }]) => count > 0)), ownerless };
  }
}

function basisOf({ heard, maySpare, unsparable, suspects }: PlanInput, windowStarts: readonly number[]): Basis {
  const windows = new Set<number | undefined>([undefined]);
  const marks = new Map<NodeName, HeardMarks>();
  for (const [name, all] of heard) {
    const layers = new Map<number | undefined, HeardLayer>();
    for (const start of [undefined, ...windowStarts]) {
      const layer = all.get(start);
      if (!layer) continue;
      layers.set(start, layer);
      windows.add(start);
    }
    marks.set(name, layers);
  }
  const terms = JSON.stringify([maySpare, [...unsparable], [...heard.keys()]]);
  return { terms, suspects: suspects.intersection(heard), windows, marks };
}

function changedPartitions(input: PlanInput, before: Basis, now: Basis): number[] {
  const changed = new Set<number>();
  const add = (partition: number): void => {
    if (partition < input.partitionsCount) changed.add(partition);
  };
  for (const start of before.windows.union(now.windows)) {
    for (const [name, layers] of now.marks)
      forEachDifference(add, before.marks.get(name)?.get(start), layers.get(start));
  }
  for (const name of before.suspects.symmetricDifference(now.suspects)) {
    for (const layer of now.marks.get(name)?.values() ?? []) forEachDifference(add, layer);
    for (let partition = 0; partition < input.partitionsCount; partition++)
      if (input.owners(partition).includes(name)) add(partition);
  }
  return [...changed];
}

type NamedLayers = readonly { readonly name: NodeName; readonly layer: HeardLayer }[];

function markersOf(partition: number, layers: NamedLayers): Markers {
  const markers = new Map<NodeName, (readonly OwnerToken[])[]>();
  for (const { name, layer } of layers) {
    const number = layer.lists[partition] ?? 0;
    if (number > 0) markers.set(name, [...(markers.get(name) ?? []), layer.owners[number] ?? []]);
  }
  return markers;
}

/** A number for each partition, equal if all layers have the same marks for it: the list numbers of the layers are its digits. */
function kindsOf(partitions: readonly number[], layers: NamedLayers): Float64Array {
  const kinds = new Float64Array(partitions.length);
  let kindsCount = 1;
  for (const { layer } of layers) {
    const { lists, owners } = layer;
    if (kindsCount * owners.length > Number.MAX_SAFE_INTEGER) kindsCount = renumber(kinds);
    kindsCount *= owners.length;
    for (let index = 0; index < kinds.length; index++) {
      kinds[index] = (kinds[index] as number) * owners.length + (lists[partitions[index] as number] ?? 0);
    }
  }
  return kinds;
}

/** Replaces equal numbers by the same small one; returns how many there are. */
function renumber(numbers: Float64Array): number {
  const known = new Map<number, number>();
  for (const [index, number] of numbers.entries()) {
    let small = known.get(number);
    if (small === undefined) {
      small = known.size;
      known.set(number, small);
    }
    numbers[index] = small;
  }
  return known.size;
}
