// The messages between the main thread and the scrape worker.
import type { SiteWork } from '../../model/index.ts';
import type { Problem, TargetQuestion, TargetReport } from '../../api/index.ts';
import type { ClusterView } from '../../scrape/index.ts';
import type { ScrapeJob } from '../../scrape/settings/index.ts';
import type { ForwardIntake } from '../forward/index.ts';
import type { MetricFamily } from '../common/metric-registry.ts';
import type { TypedQuery, TypedResult } from '../query/typed-query.ts';
import type { StorageStart } from '../common/role.ts';

export interface ScrapeStart extends Pick<StorageStart, 'logLevel'> {
  readonly kernel: WebAssembly.Module;
  readonly memoryBytes: number;
  readonly discoveryBytes: number;
  /** True in a cluster. */
  readonly isShared: boolean;
  readonly userAgent: string;
  readonly replicaLabels: readonly string[];
}

/** Calls that the worker serves. */
export type ScrapeHandlers = {
  /**
   * `global`: the text of that document, if scraped series get its external labels. Otherwise it is empty. A job that has not changed comes
   * as its name.
   */
  readonly follow: (state: {
    readonly jobs: readonly (ScrapeJob | string)[];
    readonly global: string;
    readonly omitsReplicaLabels: boolean;
    readonly forwardedTenants: readonly string[];
  }) => Promise<void>;
  readonly hear: (message: { readonly from: string; readonly notes: string }) => void;
  readonly report: (question: TargetQuestion) => Promise<TargetReport>;
  readonly metrics: () => MetricFamily[];
  readonly problems: () => Problem[];
  /** The names of the jobs with a target that other members could scrape too. */
  readonly sharedJobs: () => string[];
  /** Each value of the label `job` that a target has. */
  readonly work: () => SiteWork[];
  readonly stop: () => Promise<void>;
};

/** Calls that the main thread serves for the worker. ScrapePorts describes them. */
export type ScrapeListener = {
  readonly append: (argument: {
    readonly tenant: string;
    readonly body: Uint8Array;
    readonly upsCount: number;
  }) => Promise<string[]>;
  readonly query: (argument: { readonly tenant: string; readonly query: TypedQuery }) => Promise<TypedResult>;
  readonly forward: ForwardIntake['take'];
  readonly view: (knownHash: string) => ClusterView;
  readonly tell: (messages: ReadonlyMap<string, string>) => void;
  readonly limitPresent: (timeMs: number) => void;
};
