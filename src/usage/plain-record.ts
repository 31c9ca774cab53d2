// The record of reads as it is saved and sent (docs/formats/usage.md). Days count from 1970, in UTC. The files of release 0.7.0 lack
// the fields that are optional here.

/** The key of what a reader of all tenants has read. It counts for each. */
export const anyTenant = '*';

export type Entries<Value> = readonly (readonly [key: string, value: Value])[];

/** How often a selector has come. A higher value stays longer in a full table. */
export const repeats = { never: 0, withinDay: 1, overDays: 2 } as const;

export interface SelectorRead {
  readonly day: number;
  /** Only its beginning, if it is long. */
  readonly selector: string;
  readonly user: string;
  /** The reader had other tenants too. */
  readonly isShared: boolean;
  readonly repeats?: number;
}

export type LossCause = 'release' | 'member' | 'copy' | 'patterns' | 'size';

export interface PlainReads {
  /** Reads until this day may be missing. */
  readonly lostDay: number;
  readonly lostCause?: LossCause | undefined;
  /** The same for broad reads alone. */
  readonly cutDay?: number;
  readonly names: Entries<number>;
  /** By the JSON of the matchers of the name. */
  readonly patterns: Entries<SelectorRead>;
  /** By the JSON of the user and the whole selector. */
  readonly broad: Entries<SelectorRead>;
}

/** The days on which a metric has first and last been seen to get samples. */
export type Stay = readonly [firstDay: number, lastDay: number];

export interface PlainRecord {
  readonly version: 1;
  readonly floorDay: number;
  readonly observedDays: readonly number[];
  readonly tenants: Entries<PlainReads>;
  /** By tenant, and then by metric. */
  readonly arrivals?: Entries<Entries<Stay>>;
}

export const jsonBytesOf = (text: string): number => Buffer.byteLength(JSON.stringify(text));
