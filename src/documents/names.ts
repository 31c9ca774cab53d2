// The names of documents: `global`, `limits`, `tokens/NAME`, and `rules/TENANT/NAMESPACE/GROUP` with each piece percent-encoded.
import { defaultTenant, isTenantName } from '../model/index.ts';

export const globalName = 'global';
export const limitsName = 'limits';

export const tokenDocumentName = (token: string): string => `tokens/${token}`;

/** The name of the token. Undefined for all other documents. */
export const tokenOfName = (name: string): string | undefined => /^tokens\/(.*)/s.exec(name)?.[1];

/** Where a group of rules belongs. The namespace of a rule file is its path. */
export interface GroupPlace {
  /** Left out: `default`. */
  readonly tenant?: string | undefined;
  readonly namespace: string;
  readonly group: string;
}

export const groupDocumentName = ({ tenant = defaultTenant, namespace, group }: GroupPlace): string =>
  ['rules', tenant, namespace, group].map((piece) => encodeURIComponent(piece.toWellFormed())).join('/');

/** Undefined if this is not the name of a group. Each group has only one spelling. */
export function groupOfName(name: string): (GroupPlace & { readonly tenant: string }) | undefined {
  try {
    const [tenant = '', namespace = '', group = ''] = name.split('/').slice(1).map(decodeURIComponent);
    const place = { tenant, namespace, group };
    return isTenantName(tenant) && namespace && group && groupDocumentName(place) === name ? place : undefined;
  } catch {
    return undefined;
  }
}

/** What the names of all groups of a namespace begin with. Empty for other documents. */
export const namespacePrefixOf = (name: string): string => name.slice(0, name.lastIndexOf('/') + 1);

/** The namespace of a rule file of the Prometheus Operator is this, and the file's name. */
export const generatedPrefix = 'prometheus-operator:';

/** That name. Undefined for all other documents. */
export function generatedFileOf(name: string): string | undefined {
  if (!name.startsWith(`rules/${defaultTenant}/${encodeURIComponent(generatedPrefix)}`)) return undefined;
  return groupOfName(name)?.namespace.slice(generatedPrefix.length).split('/')[0];
}

/** Also for a name that ends after the namespace. Undefined: the document is not about rules. */
export const tenantOfName = (name: string): string | undefined => /^rules\/([^/]*)/.exec(name)?.[1];

/** The metrics that the evaluation of rules writes besides their results. */
export const ruleSeriesNames = {
  alertsName: 'ALERTS',
  forStateName: 'ALERTS_FOR_STATE',
  slotName: 'timbala_rule_group_slot',
  completionName: 'timbala_rule_evaluated',
  sinceName: 'timbala_alert_since',
} as const;

/** Whether a metric holds the state of rules, which means nothing outside this cluster. */
export const isRuleState = (metric: string): boolean =>
  metric === ruleSeriesNames.slotName ||
  metric === ruleSeriesNames.completionName ||
  metric === ruleSeriesNames.sinceName;
