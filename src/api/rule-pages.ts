// The answers of /api/v1/rules and /api/v1/alerts, as in Prometheus. The web interface imports this file too, so it has no imports.

type Texts = Readonly<Record<string, string>>;

export interface ShownAlert {
  readonly labels: Texts;
  readonly annotations: Texts;
  readonly state: 'pending' | 'firing';
  /** Times are in RFC 3339. */
  readonly activeAt: string;
  readonly keepFiringSince?: string;
  readonly value: string;
}

interface ShownRuleBase {
  readonly name: string;
  readonly query: string;
  readonly labels: Texts;
  readonly health: 'ok' | 'err' | 'unknown';
  readonly lastError?: string;
  /** Why it may give other results than in Prometheus. Prometheus does not have this field. */
  readonly warning?: string;
  /** Durations are in seconds. */
  readonly evaluationTime: number;
  /** In the year 1 if there was none. */
  readonly lastEvaluation: string;
}

export interface ShownAlertingRule extends ShownRuleBase {
  readonly type: 'alerting';
  readonly state: ShownAlert['state'] | 'inactive' | 'unknown';
  /** Its `for`. */
  readonly duration: number;
  readonly keepFiringFor: number;
  readonly annotations: Texts;
  /** Null with `exclude_alerts`. */
  readonly alerts: readonly ShownAlert[] | null;
  /** The active alerts that `alerts` lacks, because they are too many. */
  readonly unlistedCount?: number;
}

export type ShownRule = ShownAlertingRule | (ShownRuleBase & { readonly type: 'recording' });

export interface ShownGroup {
  readonly name: string;
  /** Only for a reader of several tenants. Members leave out `default` when they tell each other. */
  readonly tenant?: string;
  /** Its namespace. */
  readonly file: string;
  readonly rules: readonly ShownRule[];
  readonly interval: number;
  readonly limit: number;
  readonly evaluationTime: number;
  readonly lastEvaluation: string;
  /** The member that has evaluated it last. Not on a single node. */
  readonly node?: string;
}

/** What one node says. `active` and `dropped` are URLs of Alertmanagers. */
export interface RuleReport {
  readonly groups: readonly ShownGroup[];
  readonly active: readonly string[];
  readonly dropped: readonly string[];
}
