// The names of documents: `global`, `limits`, and `rules/TENANT/NAMESPACE/GROUP` with each piece percent-encoded.

export const globalName = 'global';
export const limitsName = 'limits';
const tenant = 'default';

/** Where a group of rules belongs. The namespace of a rule file is its path. */
export interface GroupPlace {
  readonly namespace: string;
  readonly group: string;
}

export const groupDocumentName = ({ namespace, group }: GroupPlace): string =>
  ['rules', tenant, namespace, group].map((piece) => encodeURIComponent(piece.toWellFormed())).join('/');

/** Undefined if this is not the name of a group. Each group has only one spelling. */
export function groupOfName(name: string): GroupPlace | undefined {
  try {
    const [namespace, group] = name.split('/').slice(2).map(decodeURIComponent);
    return namespace && group && groupDocumentName({ namespace, group }) === name ? { namespace, group } : undefined;
  } catch {
    return undefined;
  }
}

/** The metrics that the evaluation of rules writes besides their results. */
export const ruleSeriesNames = {
  alertsName: 'ALERTS',
  forStateName: 'ALERTS_FOR_STATE',
  slotName: 'timbala_rule_group_slot',
  markName: 'timbala_rule_evaluated',
  sinceName: 'timbala_alert_since',
} as const;
