// What the readers of one tenant have asked for. Each table keeps the latest day of an entry. An entry that must go leaves its day behind,
// in `lostDay` or in `cutDay`, so nothing is forgotten in silence.
import { mib } from '../base/index.ts';
import { unreadDaysMin } from './days.ts';
import { jsonBytesOf, type LossCause, type PlainReads, repeats, type SelectorRead } from './plain-record.ts';

const selectorKinds = ['patterns', 'broad'] as const;
export type SelectorKind = (typeof selectorKinds)[number];

/** Of each kind. */
const selectorsCountMax = 200;
const selectorsBytesMax = mib;
/** The files of release 0.7.0 have no more, and do not say when one was removed. */
const earlierBroadCountMax = 20;

const bytesOfName = (name: string): number => 80 + jsonBytesOf(name);
const bytesOfSelector = (key: string, { selector, user }: SelectorRead): number =>
  200 + jsonBytesOf(key + selector + user);

/** What the tenants of a record share. They keep its totals up to date. */
export interface Tally {
  /** No read is dated before it. Unlike the day of a read, it does not come from one member's wrong clock. */
  floorDay: number;
  namesCount: number;
  sizeBytes: number;
  isChanged: boolean;
}

export class TenantReads {
  readonly #tally: Tally;
  readonly #names = new Map<string, number>();
  readonly #selectors = { patterns: new Map<string, SelectorRead>(), broad: new Map<string, SelectorRead>() };
  readonly #selectorsBytes = { patterns: 0, broad: 0 };
  #lostDay = 0;
  #lostCause: LossCause | undefined;
  #cutDay = 0;

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  get namesCount(): number {
    return this.#names.size;
  }

  get isEmpty(): boolean {
    return this.#names.size + this.#selectors.patterns.size + this.#selectors.broad.size === 0;
  }

  get hasLosses(): boolean {
    return this.#lostDay + this.#cutDay > 0;
  }

  lose(day: number, cause: LossCause | undefined): void {
    if (day > this.#lostDay) [this.#lostDay, this.#lostCause, this.#tally.isChanged] = [day, cause, true];
  }

  #cut(day: number): void {
    if (day > this.#cutDay) [this.#cutDay, this.#tally.isChanged] = [day, true];
  }

  putName(name: string, day: number): void {
    const before = this.#names.get(name);
    if (before !== undefined && before >= day) return;
    this.#names.set(name, day);
    this.#count(before === undefined ? bytesOfName(name) : 0, Number(before === undefined));
  }

  /** Only for names that no metric has, because it leaves no trace. */
  removeNamesUnless(isKept: (name: string) => boolean): void {
    for (const name of this.#names.keys()) if (!isKept(name)) this.#removeName(name);
  }

  #removeName(name: string): void {
    if (this.#names.delete(name)) this.#count(-bytesOfName(name), -1);
  }

  putSelector(kind: SelectorKind, key: string, given: SelectorRead): void {
    const table = this.#selectors[kind];
    const before = table.get(key);
    const latest = before && before.day >= given.day ? before : given;
    const often =
      before && before.day !== given.day ? repeats.overDays : Math.max(given.repeats ?? 0, before?.repeats ?? 0);
    if (latest === before && often === (before.repeats ?? 0)) return;
    const read = { ...latest, ...(often > 0 && { repeats: often }) };
    table.set(key, read);
    this.#countSelector(kind, bytesOfSelector(key, read) - (before ? bytesOfSelector(key, before) : 0));
    while (table.size > selectorsCountMax || this.#selectorsBytes[kind] > selectorsBytesMax)
      this.#removeSelector(kind, leastWanted(kind, table, this.#tally.floorDay));
  }

  #removeSelector(kind: SelectorKind, key: string): void {
    const read = this.#selectors[kind].get(key);
    if (!read) return;
    this.#selectors[kind].delete(key);
    this.#countSelector(kind, -bytesOfSelector(key, read));
    if (kind === 'patterns') this.lose(read.day, 'patterns');
    else this.#cut(read.day);
  }

  #countSelector(kind: SelectorKind, bytes: number): void {
    this.#selectorsBytes[kind] += bytes;
    this.#count(bytes, 0);
  }

  #count(bytes: number, namesCount: number): void {
    this.#tally.sizeBytes += bytes;
    this.#tally.namesCount += namesCount;
    this.#tally.isChanged = true;
  }

  /** Gives the reads of one day a later one. */
  redate(fromDay: number, toDay: number): void {
    for (const [name, day] of this.#names) if (day === fromDay) this.#names.set(name, toDay);
    for (const table of Object.values(this.#selectors))
      for (const [key, read] of table) if (read.day === fromDay) table.set(key, { ...read, day: toDay });
  }

  /** All entries, for a record that must get rid of the oldest. */
  removals(): { readonly day: number; readonly remove: () => void }[] {
    return [
      ...Array.from(this.#names, ([name, day]) => ({
        day,
        remove: () => (this.#removeName(name), this.lose(day, 'size')),
      })),
      ...selectorKinds.flatMap((kind) =>
        Array.from(this.#selectors[kind], ([key, { day }]) => ({ day, remove: () => this.#removeSelector(kind, key) })),
      ),
    ];
  }

  merge(other: PlainReads): void {
    this.lose(other.lostDay, other.lostCause);
    const mayBeCut = other.broad.length >= earlierBroadCountMax;
    // Release 0.7.0 removed the oldest first, so none that it removed is newer than those that are left.
    this.#cut(other.cutDay ?? (mayBeCut ? Math.min(...other.broad.map(([, { day }]) => day)) : 0));
    for (const [name, day] of other.names) this.putName(name, day);
    for (const kind of selectorKinds) for (const [key, read] of other[kind]) this.putSelector(kind, key, read);
  }

  plain(): PlainReads {
    const { patterns, broad } = this.#selectors;
    const losses = { lostDay: this.#lostDay, lostCause: this.#lostCause, cutDay: this.#cutDay };
    return { ...losses, names: [...this.#names], patterns: [...patterns], broad: [...broad] };
  }
}

/**
 * The key of the entry that goes first. The loss of a pattern makes ages count from its day, so the oldest goes. Of recent broad reads,
 * the repeated ones stay longest: they come from federation, rules and scripts, which a drop would break unnoticed.
 */
function leastWanted(kind: SelectorKind, table: ReadonlyMap<string, SelectorRead>, today: number): string {
  const rankOf = (read: SelectorRead): number =>
    kind === 'broad' && today - read.day < unreadDaysMin ? (read.repeats ?? repeats.never) : repeats.never;
  // The key decides last, so that all members keep the same entries.
  const [key] = table.entries().reduce((least, next) => {
    const order = rankOf(next[1]) - rankOf(least[1]) || next[1].day - least[1].day;
    return order < 0 || (order === 0 && next[0] < least[0]) ? next : least;
  });
  return key;
}
