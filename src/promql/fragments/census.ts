// A census tells the coordinator which stored series a node has of an aggregation, and how they cover the time
// (docs/formats/fragments.md).
//
// One series of a query may be *scattered* over several stored ones, which have different owners: one for each server of a pair, and for
// the floats and the histograms of each. The labels in which they differ are their *variant*. A hash of the other labels is their *id*.
import { ByteReader, ByteWriter, noCheck, throttled } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import { type Coverage, worseOf } from '../pairs/coverage.ts';
import { corrupt, readIds, readLabels, readList, writeIds, writeLabels, writeList } from './fields.ts';

/** Stored series of one variant with the same coverage. In a summary: many series, as if they were one. */
export interface Cohort {
  readonly variant: Labels;
  readonly coverage: Coverage;
  readonly ids: readonly bigint[];
}

const version = 1;
/** In the order of the format. */
const coverageFields = [
  'coveredFromMs',
  'coveredToMs',
  'gapMaxMs',
  'neededFromMs',
  'neededToMs',
  'intervalMinMs',
] as const satisfies readonly (keyof Coverage)[];

const isSame = (a: Coverage, b: Coverage): boolean => coverageFields.every((field) => a[field] === b[field]);

/** Sorts stored series into cohorts. All series of a target have the same timestamps, so there are few. */
export class Census {
  readonly #byKey = new Map<string, Cohort & { readonly ids: bigint[] }>();
  #last: (Cohort & { readonly ids: bigint[] }) | undefined;

  add(variant: Labels, coverage: Coverage, id: bigint): void {
    let cohort = this.#last;
    if (cohort?.variant !== variant || !isSame(cohort.coverage, coverage)) {
      const key = `${coverageFields.map((field) => coverage[field]).join()} ${variant.key()}`;
      cohort = { variant, coverage, ids: this.#byKey.get(key)?.ids ?? [] };
      this.#byKey.set(key, (this.#last = cohort));
    }
    cohort.ids.push(id);
  }

  get cohorts(): Cohort[] {
    return [...this.#byKey.values()];
  }
}

/** Similar scrape intervals have the same class. Between classes, the gaps of one job would be judged by the interval of another. */
export function intervalClassOf({ coverage }: Cohort): number {
  return Math.round(Math.log2(coverage.intervalMinMs));
}

/** One cohort for each variant and class of intervals, with the worst coverage and the sum of the ids. Equal sums mean the same series. */
export function summaryOf(cohorts: readonly Cohort[], check = noCheck): Cohort[] {
  const tick = throttled(check);
  const groups = Map.groupBy(cohorts, (cohort) => {
    tick();
    return `${intervalClassOf(cohort)} ${cohort.variant.key()}`;
  });
  const add = (sum: bigint, id: bigint): bigint => {
    tick();
    return BigInt.asUintN(64, sum + id);
  };
  return Array.from(groups.values(), (alike) => ({
    variant: (alike[0] as Cohort).variant,
    coverage: alike.map(({ coverage }) => coverage).reduce(worseOf),
    ids: [alike.reduce((sum, { ids }) => ids.reduce(add, sum), 0n)],
  }));
}

export function encodeCensus(cohorts: readonly Cohort[]): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(version);
  writeList(writer, cohorts, ({ variant, coverage, ids }) => {
    writeLabels(writer, variant);
    for (const field of coverageFields) writer.f64(coverage[field]);
    writeIds(writer, ids);
  });
  return writer.view();
}

/** Throws FRAGMENT_CORRUPT, DECODE_… and LABELS_CORRUPT. */
export function decodeCensus(bytes: Uint8Array, check = noCheck): Cohort[] {
  const tick = throttled(check);
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== version) throw corrupt(`a census of version ${found}`);
  const cohorts = readList(reader, () => ({
    variant: readLabels(reader),
    coverage: Object.fromEntries(coverageFields.map((field) => [field, reader.f64()])) as Record<
      keyof Coverage,
      number
    >,
    ids: readIds(reader, tick),
  }));
  if (reader.remaining > 0) throw corrupt(`${reader.remaining} bytes behind the census`);
  return cohorts;
}
