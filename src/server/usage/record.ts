// The record of reads: on which day each metric was last named (docs/formats/usage.md). Records merge by taking the later day, in any
// order and any number of times.
//
// An age counts only *observed* days, on which all members recorded and agreed on the date. A read is never dated before such a day, even
// by a clock that has gone back. If an entry must go that may matter, its day is *lost*, and ages count only the days after it. So
// downtime, wrong clocks and the bounds can make a metric seem read, but never unread.
import { kib, mib } from '../../base/index.ts';
import { hasTenant, onlyTenant, type PlainSelector, type Tenants } from '../../model/index.ts';

/** The key of what a reader of all tenants has read. It counts for each. */
export const anyTenant = '*';
/** A longer name is not recorded, and never counts as unread. */
export const nameLengthMax = kib;
const namesCountMax = 100_000;
const patternsCountMax = 200;
const patternLengthMax = 4 * kib;
const broadCountMax = 20;
const tenantsCountMax = 10_000;
const sizeBytesMax = 14 * mib;
/** A full record is trimmed to this share of its bounds, so that the next name does not fill it again. */
const trimmedShare = 0.9;
/** While it waits to be trimmed, it may grow to this share. */
const overfullShare = 1.25;

/** A *broad* selector has no name, or one that any metric has. `pattern`: the matchers of the name. */
export type NotedRead = { readonly tenants: Tenants } & (
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'pattern'; readonly pattern: PlainSelector; readonly selector: string; readonly user: string }
  | { readonly kind: 'broad'; readonly selector: string; readonly user: string }
);

export interface SelectorRead {
  readonly day: number;
  readonly selector: string;
  readonly user: string;
  /** The reader had other tenants too. */
  readonly isShared: boolean;
}

export interface TenantReads {
  lostDay: number;
  readonly names: Map<string, number>;
  /** By the JSON of the matchers of the name. */
  readonly patterns: Map<string, SelectorRead>;
  readonly broad: Map<string, SelectorRead>;
}

type Entries<Value> = readonly (readonly [key: string, value: Value])[];

/** The same as JSON. Days count from 1970, in UTC. */
export interface PlainRecord {
  readonly version: 1;
  readonly floorDay: number;
  readonly observedDays: readonly number[];
  readonly tenants: Entries<{
    readonly lostDay: number;
    readonly names: Entries<number>;
    readonly patterns: Entries<SelectorRead>;
    readonly broad: Entries<SelectorRead>;
  }>;
}

const jsonBytesOf = (text: string): number => Buffer.byteLength(JSON.stringify(text));
const bytesOfName = (name: string): number => 80 + jsonBytesOf(name);
const bytesOfSelector = (key: string, { selector, user }: SelectorRead): number =>
  200 + jsonBytesOf(key + selector + user);
const tenantBytes = 600;
const oldestFirst = (reads: Map<string, SelectorRead>): [string, SelectorRead][] =>
  [...reads].sort(([, a], [, b]) => a.day - b.day);

export class UsageRecord {
  /** True from a change until somebody has saved it. */
  isChanged = false;
  readonly #tenants = new Map<string, TenantReads>();
  readonly #observedDays = new Set<number>();
  /** No read is dated before it. */
  #floorDay = 0;
  #namesCount = 0;
  #sizeBytes = 0;

  get floorDay(): number {
    return this.#floorDay;
  }

  /** The share of its bounds that it takes. */
  get fullness(): number {
    return Math.max(
      this.#namesCount / namesCountMax,
      this.#sizeBytes / sizeBytesMax,
      this.#tenants.size / tenantsCountMax,
    );
  }

  isObserved(day: number): boolean {
    return this.#observedDays.has(day);
  }

  observe(day: number): void {
    this.isChanged ||= !this.#observedDays.has(day);
    this.#observedDays.add(day);
    this.raiseFloor(day, day);
  }

  /** If the floor is after `today`, this node's clock is behind, so the reads that it has dated today move along. */
  raiseFloor(day: number, today: number): void {
    if (day <= this.#floorDay) return;
    const before = this.#dayOfRead(today);
    [this.#floorDay, this.isChanged] = [day, true];
    for (const { names, patterns } of day > before ? this.#tenants.values() : []) {
      for (const [name, last] of names) if (last === before) names.set(name, day);
      for (const [key, read] of patterns) if (read.day === before) patterns.set(key, { ...read, day });
    }
  }

  #dayOfRead(today: number): number {
    return Math.max(today, this.#floorDay);
  }

  /** Says that reads until today may be missing. */
  lose(tenant: string, today: number): void {
    this.#loseDay(this.#readsOf(tenant), this.#dayOfRead(today));
  }

  #loseDay(reads: TenantReads, day: number): void {
    this.isChanged ||= day > reads.lostDay;
    reads.lostDay = Math.max(reads.lostDay, day);
  }

  note(read: NotedRead, today: number): void {
    const day = this.#dayOfRead(today);
    for (const reads of this.#takers(read.tenants, today)) {
      if (read.kind === 'names') for (const name of read.names) this.#putName(reads, name, day);
      else this.#noteSelector(reads, read, day);
    }
  }

  #noteSelector(reads: TenantReads, read: Exclude<NotedRead, { kind: 'names' }>, day: number): void {
    const { selector, user, tenants } = read;
    const [kind, key] =
      read.kind === 'pattern'
        ? (['patterns', JSON.stringify(read.pattern)] as const)
        : (['broad', JSON.stringify([user, selector])] as const);
    if (key.length > patternLengthMax) this.#loseDay(reads, day);
    else this.#putSelector(reads, kind, key, { selector, user, day, isShared: onlyTenant(tenants) === undefined });
  }

  /** An overfull record takes no more. */
  #takers(tenants: Tenants, today: number): TenantReads[] {
    const names = tenants === 'all' ? [anyTenant] : tenants;
    if (this.fullness < overfullShare) return names.map((name) => this.#readsOf(name));
    for (const name of names) this.lose(this.#tenants.has(name) ? name : anyTenant, today);
    return [];
  }

  #readsOf(tenant: string): TenantReads {
    let reads = this.#tenants.get(tenant);
    if (reads) return reads;
    this.#tenants.set(tenant, (reads = { lostDay: 0, names: new Map(), patterns: new Map(), broad: new Map() }));
    this.#sizeBytes += tenantBytes;
    return reads;
  }

  #putName({ names }: TenantReads, name: string, day: number): void {
    const before = names.get(name);
    if (before !== undefined && before >= day) return;
    if (before === undefined)
      [this.#namesCount, this.#sizeBytes] = [this.#namesCount + 1, this.#sizeBytes + bytesOfName(name)];
    names.set(name, day);
    this.isChanged = true;
  }

  #removeName({ names }: TenantReads, name: string): void {
    if (!names.delete(name)) return;
    [this.#namesCount, this.#sizeBytes, this.isChanged] = [
      this.#namesCount - 1,
      this.#sizeBytes - bytesOfName(name),
      true,
    ];
  }

  #putSelector(reads: TenantReads, kind: 'patterns' | 'broad', key: string, read: SelectorRead): void {
    const before = reads[kind].get(key);
    if (before && before.day >= read.day) return;
    this.#sizeBytes += bytesOfSelector(key, read) - (before ? bytesOfSelector(key, before) : 0);
    reads[kind].set(key, read);
    this.isChanged = true;
    if (reads[kind].size > (kind === 'broad' ? broadCountMax : patternsCountMax))
      this.#removeSelector(reads, kind, oldestFirst(reads[kind])[0]?.[0] ?? '');
  }

  #removeSelector(reads: TenantReads, kind: 'patterns' | 'broad', key: string): void {
    const read = reads[kind].get(key);
    if (!read) return;
    reads[kind].delete(key);
    this.#sizeBytes -= bytesOfSelector(key, read);
    if (kind === 'patterns') this.#loseDay(reads, read.day);
  }

  /**
   * Brings it below its bounds. Names that no stored series has go first, so that random queries cannot push real names out. `storedNames`
   * gives those of a tenant, or undefined if they are not known now.
   */
  async trim(storedNames: (tenant: string) => Promise<ReadonlySet<string> | undefined>): Promise<void> {
    const isDone = (): boolean => this.fullness <= trimmedShare;
    for (const [tenant, reads] of [...this.#tenants].sort(([, a], [, b]) => b.names.size - a.names.size)) {
      const stored = isDone() || reads.names.size === 0 ? undefined : await storedNames(tenant);
      for (const name of stored ? reads.names.keys() : []) if (!stored?.has(name)) this.#removeName(reads, name);
    }
    this.#removeEmptyTenants();
    for (const { remove } of isDone() ? [] : this.#entries().sort((a, b) => a.day - b.day)) if (!isDone()) remove();
    this.#removeEmptyTenants();
  }

  #entries(): { readonly day: number; readonly remove: () => void }[] {
    return [...this.#tenants.values()].flatMap((reads) => [
      ...Array.from(reads.names, ([name, day]) => ({
        day,
        remove: () => (this.#removeName(reads, name), this.#loseDay(reads, day)),
      })),
      ...(['patterns', 'broad'] as const).flatMap((kind) =>
        Array.from(reads[kind], ([key, { day }]) => ({ day, remove: () => this.#removeSelector(reads, kind, key) })),
      ),
    ]);
  }

  /** One with a lost day stays while there is room, because its loss would have to count for all. */
  #removeEmptyTenants(): void {
    for (const [tenant, { lostDay, names, patterns, broad }] of this.#tenants) {
      if (tenant === anyTenant || names.size + patterns.size + broad.size > 0) continue;
      if (lostDay > 0 && this.fullness <= trimmedShare) continue;
      this.#tenants.delete(tenant);
      this.#sizeBytes -= tenantBytes;
      if (lostDay > 0) this.#loseDay(this.#readsOf(anyTenant), lostDay);
    }
  }

  merge({ floorDay, observedDays, tenants }: PlainRecord, today: number): void {
    this.raiseFloor(floorDay, today);
    for (const day of observedDays) this.observe(day);
    for (const [tenant, other] of tenants) {
      const reads = this.#readsOf(tenant);
      this.#loseDay(reads, other.lostDay);
      for (const [name, day] of other.names) this.#putName(reads, name, day);
      for (const kind of ['patterns', 'broad'] as const)
        for (const [key, read] of other[kind]) this.#putSelector(reads, kind, key, read);
    }
  }

  /** What concerns these tenants. */
  plain(wanted: Tenants = 'all'): PlainRecord {
    const kept = [...this.#tenants].filter(([tenant]) => tenant === anyTenant || hasTenant(wanted, tenant));
    return {
      version: 1,
      floorDay: this.#floorDay,
      observedDays: [...this.#observedDays].sort((a, b) => a - b),
      tenants: kept.map(([tenant, { lostDay, names, patterns, broad }]) => [
        tenant,
        { lostDay, names: [...names], patterns: [...patterns], broad: [...broad] },
      ]),
    };
  }
}
