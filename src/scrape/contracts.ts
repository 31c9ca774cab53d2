// What scraping needs from its node. The simulator gives it the same.
import type { Labels, Matcher } from '../model/index.ts';
import type { Clock, Hashes, HttpClient, Log, OperatorFiles, Random, StreamingClient } from '../ports/index.ts';
import type { SourcePorts } from '../targets/discovery/index.ts';

export interface StoredSample {
  readonly labels: Labels;
  readonly timeMs: number;
  readonly value: number;
}

/** So many series fit into the result of one query. */
export const seriesPerPage = 5000;

/** Some samples, or why they can never be read. */
export type StoredPage = readonly StoredSample[] | { readonly error: string };

export interface ScrapeStorage {
  /**
   * Stores a body of remote write, whose first `upsCount` series are the `up` that this node has made for targets. Resolves to an example
   * for each reason for which samples were refused.
   */
  append(tenant: string, body: Uint8Array, upsCount: number): Promise<readonly string[]>;
  /** The samples of a few series, in a closed range, without stale markers. Throws if it should be tried again. */
  select(tenant: string, matchers: readonly Matcher[], fromMs: number, toMs: number): Promise<StoredPage>;
  /** The same for all series that have the labels of a target, at one time, however many they are. */
  read(tenant: string, labels: Labels, timeMs: number, seriesCount: number): AsyncIterable<StoredPage>;
}

/** A single node is a cluster of one. */
export interface ScrapeTopology {
  readonly hash: string;
  readonly self: string;
  /** For each of some partitions, all active members in its order. */
  readonly orders: readonly (readonly string[])[];
}

export interface ClusterView {
  /** Undefined if it has the hash that the caller knows. */
  readonly topology: ScrapeTopology | undefined;
  /** How far this node's clock is ahead of the members' median. Undefined while it can't tell, and must not scrape. */
  readonly aheadMs: number | undefined;
}

export interface ScrapeMembers {
  view(knownHash: string): Promise<ClusterView>;
  /** Passes each message to `Scraper.hear` of its member. Any may be lost. */
  tell(messages: ReadonlyMap<string, string>): void;
}

export interface ScrapePorts extends Pick<SourcePorts, 'aws' | 'isShared'> {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly hashes: Hashes;
  readonly files: OperatorFiles;
  readonly client: HttpClient & StreamingClient;
  readonly storage: ScrapeStorage;
  readonly members: ScrapeMembers;
  readonly kernel: WebAssembly.Module;
  readonly userAgent: string;
  /** For layouts, answers, and samples that wait for storage. */
  readonly memoryBytes: number;
  /** Of the heap: for what discoveries hold, and for targets. */
  readonly discoveryBytes: number;
  /** Is offered each batch once, in order, whether storage takes it or not. It calls `pack` at once, or never. */
  forward?(tenant: string, pack: () => Uint8Array[]): void;
  /** Retention must not take the present for later than this. Infinite if the targets agree with the clock. */
  limitPresent(timeMs: number): void;
}
