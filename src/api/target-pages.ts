// The answers of the routes for targets: those of Prometheus with some further fields, and two of Timbala. The web interface imports this
// file too, so it has no imports.

type Texts = Readonly<Record<string, string>>;

export interface ShownTarget {
  readonly discoveredLabels: Texts;
  readonly labels: Texts;
  readonly scrapePool: string;
  readonly scrapeUrl: string;
  readonly globalUrl: string;
  readonly lastError: string;
  /** In RFC 3339; in the year 1 if there was none. */
  readonly lastScrape: string;
  /** In seconds. */
  readonly lastScrapeDuration: number;
  readonly health: 'up' | 'down' | 'unknown';
  readonly scrapeInterval: string;
  readonly scrapeTimeout: string;
  /** The samples of the last answer. */
  readonly samplesCount: number;
  /** Not for `default`. */
  readonly tenant?: string;
  /** The member that has scraped it last, and those that would, in their order. Not on a single node. */
  readonly node?: string;
  readonly owners?: readonly string[];
}

export interface ShownDroppedTarget {
  readonly discoveredLabels: Texts;
  readonly scrapePool: string;
  readonly reason: string;
}

export interface TargetsPage {
  readonly activeTargets: readonly ShownTarget[];
  readonly droppedTargets: readonly ShownDroppedTarget[];
  readonly droppedTargetCounts: Readonly<Record<string, number>> | null;
}

export interface ShownRelabelStep {
  readonly rule: Readonly<Record<string, unknown>>;
  readonly output: Texts;
  readonly keep: boolean;
  /** The step's file and line. */
  readonly place: string;
}

export interface ShownRelabelSteps {
  readonly steps: readonly ShownRelabelStep[];
  /** True if they ran on the real labels of a discovered target. Otherwise they ran on the given labels. */
  readonly isOfTarget: boolean;
}

export interface ShownJob extends Record<`${ShownTarget['health']}Count`, number> {
  readonly name: string;
  /** These three fields are for operators. */
  readonly droppedCount?: number;
  readonly place?: string;
  readonly problems?: readonly { readonly what: string; readonly remedy: string }[];
  /** The entry is no job, but an object of the Prometheus Operator that has an error. */
  readonly isRejected?: boolean;
}

/** What has become of a metric in the last scrape of one target. */
export interface MetricFate {
  readonly scrapePool: string;
  readonly labels: Texts;
  readonly fate: 'stored' | 'absent' | 'dropped' | 'renamed' | 'refused' | 'failed';
  readonly reason: string;
}
