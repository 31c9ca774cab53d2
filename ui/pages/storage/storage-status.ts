// What a node tells of its store: `data` of /api/v1/status/storage (docs/api.md).

export interface WindowUsage {
  readonly startMs: number;
  readonly endMs: number;
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  readonly partsCount: number;
  readonly sizeBytes: number;
  readonly samplesCount: number;
}

interface DailyGrowth {
  readonly fromMs: number;
  readonly toMs: number;
  readonly bytes: number;
}

export type DiskForecast =
  | { readonly outcome: 'full' | 'size-limit'; readonly atMs: number; readonly growth: DailyGrowth }
  | { readonly outcome: 'lasts'; readonly growth: DailyGrowth }
  | { readonly outcome: 'unknown'; readonly historyMs: number };

export interface Work {
  readonly kind: 'flush' | 'merge';
  readonly startedMs: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly samplesCount: number;
  readonly samplesDoneCount: number;
}

export interface Delete {
  readonly startMs: number;
  readonly endMs: number;
  readonly selectors: readonly string[];
  readonly seriesCount: number;
  readonly partsCount: number;
  readonly partsBytes: number;
}

export interface BackupsStatus {
  readonly place: string | null;
  readonly everyMs: number;
  readonly last: { readonly name: string; readonly beganMs: number; readonly sizeBytes: number } | null;
  readonly nextMs: number;
  readonly progress: { readonly share: number; readonly writtenBytes: number; readonly span: string } | null;
  readonly failure: string | null;
}

export interface StorageStatus {
  readonly instance: string;
  readonly nowMs: number;
  readonly disk: { readonly freeBytes: number; readonly isFull: boolean };
  readonly parts: {
    readonly count: number;
    readonly sizeBytes: number;
    readonly samplesCount: number;
    readonly expiredBytes: number;
    readonly damagedCount: number;
  };
  readonly head: {
    readonly seriesCount: number;
    readonly samplesCount: number;
    readonly memoryBytes: number;
    readonly logBytes: number;
    readonly isReplaying: boolean;
  };
  readonly windows: readonly WindowUsage[];
  readonly retention: {
    readonly timeMs: number | null;
    readonly sizeBytes: number | null;
    readonly horizonMs: number | null;
  };
  readonly forecast: DiskForecast;
  readonly work: Work | null;
  readonly backups: BackupsStatus | null;
  readonly deletesCount: number;
  readonly deletes: readonly Delete[];
}
