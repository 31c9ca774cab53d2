// The messages between the main thread and the rules worker.
import type { BackfillPart, PreviewedPart, Problem } from '../../api/index.ts';
import type { DocumentChange } from '../../documents/index.ts';
import type { PlainSelector, Tenants, SiteWork } from '../../model/index.ts';
import type { HttpAnswer } from '../../ports/index.ts';
import type { AlertQueue, DocumentText, Duty, RuleFileText } from '../../rules/index.ts';
import type { AlertingSettings } from '../../rules/settings/index.ts';
import type { ForwardIntake } from '../forward/index.ts';
import type { MetricFamily } from '../common/metric-registry.ts';
import type { TypedQuery, TypedResult } from '../query/typed-query.ts';
import type { StorageStart } from '../common/role.ts';
import type { BackfillOrder } from './backfill-calls.ts';
import type { RuleStateOrder } from './rule-state.ts';

export type RulesStart = Pick<StorageStart, 'logLevel' | 'replicaLabels'> &
  Pick<StorageStart['memory'], 'rulesBytesMax'> & { readonly userAgent: string };

export interface RulesState {
  /** All that are not removed. */
  readonly documents: readonly DocumentText[];
  /** The names of the documents that the node has just got. A worker that starts can't tell them from the others. */
  readonly addedNames: readonly string[];
  readonly alerting: AlertingSettings;
  readonly externalUrl: string;
  /** The external labels of the Prometheus Operator, as pairs. */
  readonly generatedLabels: readonly string[];
  readonly isScraping: boolean;
  /** Whether this node scrapes, and gives the series its external labels. */
  readonly storesExternalLabels: boolean;
  /** Whether it leaves out those that are named like replica labels. */
  readonly omitsReplicaLabels: boolean;
  /** As in usual-offset.ts. */
  readonly hasShortOffset: boolean;
  readonly forwardedTenants: readonly string[];
}

export interface AlertDelivery {
  /** Whether the tenants that were asked about have any. */
  readonly hasAlertingRules: boolean;
  /** One for each entry of `alertmanagers`. `failure`: of its discovery, or empty. */
  readonly entries: readonly { readonly isEmpty: boolean; readonly failure: string; readonly isGenerated?: boolean }[];
  /** One for each Alertmanager. `isTried` is false, and there is no failure, if it has lately been sent nothing. */
  readonly queues: readonly (Pick<AlertQueue, 'url' | 'failure'> & { readonly isTried: boolean })[];
}

/** Calls that the worker serves. */
export type RulesHandlers = {
  readonly follow: (state: RulesState) => void;
  /** Both throw RULES_INVALID. `check` also throws DOCUMENT_INVALID. */
  readonly readFiles: (files: readonly RuleFileText[]) => DocumentChange[];
  readonly check: (documents: readonly DocumentText[]) => DocumentChange[];
  /** Throws RULE_TOO_LARGE if the worker could not run these documents beside those that it has. */
  readonly demandRoom: (documents: readonly DocumentText[]) => void;
  /** A RuleReport as JSON. `isForPeer` leaves out the groups that this node has not evaluated. */
  readonly report: (argument: { readonly isForPeer: boolean }) => string;
  readonly ruleState: (order: RuleStateOrder) => Promise<HttpAnswer>;
  readonly metrics: () => MetricFamily[];
  /** What is wrong on this node. They name only the rules of these tenants. */
  readonly problems: (tenants: Tenants) => Problem[];
  readonly delivery: (tenants: Tenants) => AlertDelivery;
  /** Whether these tenants have a group for which no query offset is set. */
  readonly usesUsualOffset: (tenants: Tenants) => boolean;
  /** What the rules of each tenant read. */
  readonly selectors: () => Map<string, PlainSelector[]>;
  /** The recording rules. */
  readonly work: () => SiteWork[];
  readonly backfill: (order: BackfillOrder) => Promise<BackfillPart | PreviewedPart>;
  /** Resolves when the series of the rules that were removed until now need nothing more. */
  readonly removalsEnded: () => Promise<void>;
  readonly stop: () => void;
};

/** Calls that the main thread serves for the worker. */
export type RulesListener = {
  /** May answer only the first queries. */
  readonly query: (argument: {
    readonly tenant: string;
    readonly queries: readonly TypedQuery[];
  }) => Promise<TypedResult[]>;
  /** Stores a body of remote write. Resolves to the reason if samples were refused. */
  readonly append: (argument: { readonly tenant: string; readonly body: Uint8Array }) => Promise<string | undefined>;
  readonly forward: ForwardIntake['take'];
  readonly duty: (partition: number) => Duty | undefined;
};

export const retriedRemedy = 'Fix the cause; the log has more. The node retries automatically.';
