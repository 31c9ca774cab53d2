// The record of reads: on which day each metric arrived, and on which it was last named (docs/formats/usage.md). Records merge in any order
// and any number of times.
//
// An age counts only *observed* days, on which all members recorded and agreed on the date. A read is never dated before such a day, even
// by a clock that has gone back. If an entry must go that may matter, its day is *lost*, and ages count only the days after it. So
// downtime, wrong clocks and the bounds can make a metric seem read, but never unread.
import { kib, mib } from '../base/index.ts';
import { hasTenant, onlyTenant, type PlainSelector, type Tenants } from '../model/index.ts';
import type { ByMetric } from '../storage/index.ts';
import { Arrivals } from './arrivals.ts';
import { countAfter } from './days.ts';
import { anyTenant, type LossCause, type PlainRecord, repeats } from './plain-record.ts';
import { type Tally, TenantReads } from './tenant-reads.ts';

/** A longer name is not recorded, and never counts as unread. */
const nameLengthMax = kib;
const shownLengthMax = 300;
const namesCountMax = 100_000;
const tenantsCountMax = 10_000;
const tenantBytes = 600;
const sizeBytesMax = 14 * mib;
/** A full record is trimmed to this fraction of its bounds, so that the next name does not fill it again. */
const trimmedFraction = 0.9;
/** While it waits to be trimmed, it may grow to this share. */
const overfullFactor = 1.25;
/** A metric that had no samples for longer arrives again. A weekly job stays, even if it fails once. */
const pauseDaysMax = 14;

/**
 * A *broad* selector has no name, or one that any metric has. `pattern`: the matchers of the name. `isRepeated`: an earlier request of the
 * same day has had the selector too.
 */
export type NotedRead = { readonly tenants: Tenants } & (
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'pattern'; readonly pattern: PlainSelector; readonly selector: string; readonly user: string }
  | { readonly kind: 'broad'; readonly selector: string; readonly user: string; readonly isRepeated: boolean }
);

export class UsageRecord {
  readonly #tally: Tally = { floorDay: 0, namesCount: 0, sizeBytes: 0, isChanged: false };
  readonly #tenants = new Map<string, TenantReads>();
  readonly #arrivals = new Arrivals();
  /** Ascending. */
  readonly #observedDays: number[] = [];

  /** True from a change until somebody has saved it. */
  get isChanged(): boolean {
    return this.#tally.isChanged;
  }

  set isChanged(isChanged: boolean) {
    this.#tally.isChanged = isChanged;
  }

  get floorDay(): number {
    return this.#tally.floorDay;
  }

  /** The share of its bounds that it takes. */
  get fullness(): number {
    const { namesCount, sizeBytes } = this.#tally;
    return Math.max(namesCount / namesCountMax, sizeBytes / sizeBytesMax, this.#tenants.size / tenantsCountMax);
  }

  isObserved(day: number): boolean {
    return this.#observedDays.includes(day);
  }

  observe(...days: readonly number[]): void {
    const observed = this.#observedDays;
    const known = new Set(observed);
    const added = days.filter((day) => !known.has(day));
    for (const day of added) {
      observed.splice(observed.length - countAfter(observed, day), 0, day);
      this.raiseFloor(day, day);
    }
    if (added.length === 0) return;
    this.isChanged = true;
    this.#arrivals.forgetBefore(this.#lastSeenDayMin);
  }

  get #lastSeenDayMin(): number {
    return this.#observedDays.at(-pauseDaysMax - 1) ?? 0;
  }

  /** If the floor is after `today`, this node's clock is behind, so the reads that it has dated today move along. */
  raiseFloor(day: number, today: number): void {
    if (day <= this.#tally.floorDay) return;
    const before = this.#dayOfRead(today);
    this.#tally.floorDay = day;
    this.isChanged = true;
    for (const reads of day > before ? this.#tenants.values() : []) reads.redate(before, day);
  }

  #dayOfRead(today: number): number {
    return Math.max(today, this.#tally.floorDay);
  }

  /** Says that reads until today may be missing. */
  lose(tenant: string, today: number, cause: LossCause): void {
    this.#readsOf(tenant).lose(this.#dayOfRead(today), cause);
  }

  /** Says that these metrics get samples. It counts only on an observed day, because the earliest date wins, and must not be wrong. */
  see(metrics: ByMetric, today: number): void {
    const day = this.#dayOfRead(today);
    for (const [tenant, counts] of this.isObserved(today) ? metrics : [])
      for (const name of counts.keys())
        if (isRecordable(name) && this.#arrivals.put(tenant, name, [day, day])) this.isChanged = true;
  }

  note(read: NotedRead, today: number): void {
    const day = this.#dayOfRead(today);
    for (const reads of this.#takers(read.tenants, today)) {
      if (read.kind === 'names') {
        for (const name of read.names) reads.putName(name, day);
        continue;
      }
      const { selector, user, tenants } = read;
      // A copy, because a substring would keep the whole selector in memory.
      const shown = structuredClone(selector.slice(0, shownLengthMax).toWellFormed());
      const entry = { day, selector: shown, user, isShared: onlyTenant(tenants) === undefined };
      if (read.kind === 'pattern') reads.putSelector('patterns', JSON.stringify(read.pattern), entry);
      else {
        const repeated = read.isRepeated && { repeats: repeats.withinDay };
        reads.putSelector('broad', JSON.stringify([user, selector]), { ...entry, ...repeated });
      }
    }
  }

  /** An overfull record takes no more. */
  #takers(tenants: Tenants, today: number): TenantReads[] {
    const names = tenants === 'all' ? [anyTenant] : tenants;
    if (this.fullness < overfullFactor) return names.map((name) => this.#readsOf(name));
    for (const name of names) this.lose(this.#tenants.has(name) ? name : anyTenant, today, 'size');
    return [];
  }

  #readsOf(tenant: string): TenantReads {
    let reads = this.#tenants.get(tenant);
    if (reads) return reads;
    this.#tenants.set(tenant, (reads = new TenantReads(this.#tally)));
    this.#tally.sizeBytes += tenantBytes;
    return reads;
  }

  /**
   * Brings it below its bounds. Names that no stored series has go first, so that random queries cannot push real names out. `storedNames`
   * gives those of a tenant, or undefined if they are not known now.
   */
  async trim(storedNames: (tenant: string) => Promise<ReadonlySet<string> | undefined>): Promise<void> {
    const isDone = (): boolean => this.fullness <= trimmedFraction;
    for (const [tenant, reads] of [...this.#tenants].sort(([, a], [, b]) => b.namesCount - a.namesCount)) {
      const stored = isDone() || reads.namesCount === 0 ? undefined : await storedNames(tenant);
      if (stored) reads.removeNamesUnless((name) => stored.has(name));
    }
    this.#removeEmptyTenants();
    const removals = isDone() ? [] : [...this.#tenants.values()].flatMap((reads) => reads.removals());
    for (const { remove } of removals.sort((a, b) => a.day - b.day)) if (!isDone()) remove();
    this.#removeEmptyTenants();
  }

  /** One with a loss stays while there is room, because its loss would have to count for all. */
  #removeEmptyTenants(): void {
    for (const [tenant, reads] of this.#tenants) {
      if (tenant === anyTenant || !reads.isEmpty || (reads.hasLosses && this.fullness <= trimmedFraction)) continue;
      this.#tenants.delete(tenant);
      this.#tally.sizeBytes -= tenantBytes;
      if (reads.hasLosses) this.#readsOf(anyTenant).merge(reads.plain());
    }
  }

  merge({ floorDay, observedDays, tenants, arrivals = [] }: PlainRecord, today: number): void {
    this.raiseFloor(floorDay, today);
    this.observe(...observedDays);
    for (const [tenant, other] of tenants) this.#readsOf(tenant).merge(other);
    const lastDayMin = this.#lastSeenDayMin;
    for (const [tenant, stays] of arrivals)
      for (const [name, stay] of stays)
        if (stay[1] >= lastDayMin && this.#arrivals.put(tenant, name, stay)) this.isChanged = true;
  }

  /** What concerns these tenants. */
  plain(wanted: Tenants = 'all'): PlainRecord {
    const kept = [...this.#tenants].filter(([tenant]) => tenant === anyTenant || hasTenant(wanted, tenant));
    return {
      version: 1,
      floorDay: this.#tally.floorDay,
      observedDays: [...this.#observedDays],
      tenants: kept.map(([tenant, reads]) => [tenant, reads.plain()]),
      arrivals: this.#arrivals.plain(wanted),
    };
  }
}

/** The metrics that a node counts together have the empty name. */
export const isRecordable = (name: string): boolean => name !== '' && name.length <= nameLengthMax;
