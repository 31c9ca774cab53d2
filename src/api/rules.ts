// /api/v1/rules, …/alerts and …/alertmanagers, for the whole cluster. Of each group, the member that has evaluated the newest slot counts.
// Parameters are checked as in Prometheus, so that mistakes give the same errors.
import { hashText } from '../base/index.ts';
import { defaultTenant, hasTenant, Labels, onlyTenant, tenantLabel, type Tenants } from '../model/index.ts';
import type { AnswerChunks, ApiCall, QueryContext } from './call.ts';
import { selectorsParameter, withoutParameterName } from './discovery.ts';
import { invalidParameter } from './errors.ts';
import { successJson } from './expressions.ts';
import { badGoBoolean, goBoolean, type Parameters } from './parameters.ts';
import type { RuleReport, ShownAlert, ShownGroup, ShownRule } from './rule-pages.ts';

const keyOf = ({ tenant, file, name }: ShownGroup): string => JSON.stringify([file, name, ...(tenant ? [tenant] : [])]);
const tokenOf = (group: ShownGroup): string => hashText(keyOf(group));
const definitionOf = ({ rules }: ShownGroup): string =>
  JSON.stringify(rules.map(({ name, query, labels }) => [name, query, labels]));

/** As with series, a reader of several tenants sees to which one each group and each alert belongs. */
function groupsOf(tenants: Tenants, all: readonly ShownGroup[]): ShownGroup[] {
  return all.flatMap(({ tenant = defaultTenant, ...group }) => {
    if (!hasTenant(tenants, tenant)) return [];
    if (onlyTenant(tenants)) return group;
    if (tenant === defaultTenant) return { ...group, tenant };
    const withTenant = (alert: ShownAlert): ShownAlert => ({
      ...alert,
      labels: { ...alert.labels, [tenantLabel]: tenant },
    });
    const rules = group.rules.map((rule) =>
      rule.type === 'alerting' ? { ...rule, alerts: rule.alerts?.map(withTenant) ?? null } : rule,
    );
    return { ...group, tenant, rules };
  });
}

const unlistedOf = ({ name: group, rules }: ShownGroup): string[] =>
  rules.flatMap((rule) =>
    rule.type === 'alerting' && rule.unlistedCount
      ? `${rule.unlistedCount} alerts of the rule ${JSON.stringify(rule.name)} in the group ${JSON.stringify(group)} ` +
        'are too many to list; query ALERTS for them'
      : [],
  );

async function gather({
  view,
}: QueryContext): Promise<{ readonly report: RuleReport; readonly more: { readonly warnings?: readonly string[] } }> {
  const { reports, warnings: unheard } = await view.ruleReports();
  const all = reports.map(({ node, json }) => ({ node, ...(JSON.parse(json) as RuleReport) }));
  const groups = new Map(all[0]?.groups.map((group) => [keyOf(group), group]));
  for (const { node, groups: told } of all) {
    for (const group of told) {
      const known = groups.get(keyOf(group));
      const [ms, knownMs] = [Date.parse(group.lastEvaluation), Date.parse(known?.lastEvaluation ?? '')];
      // A member may not have heard of a change yet.
      const isBetter =
        known && ms > 0 && (known === group || ms > knownMs) && definitionOf(known) === definitionOf(group);
      if (isBetter) groups.set(keyOf(group), { ...group, ...(node && { node }) });
    }
  }
  const united = (field: 'active' | 'dropped'): string[] => [...new Set(all.flatMap((report) => report[field]))].sort();
  const shown = groupsOf(view.tenants, [...groups.values()]);
  const warnings = [...unheard, ...shown.flatMap(unlistedOf)];
  return {
    report: {
      groups: shown,
      active: united('active'),
      dropped: united('dropped'),
    },
    more: warnings.length > 0 ? { warnings } : {},
  };
}

export async function answerAlerts(context: QueryContext): Promise<AnswerChunks> {
  const { report, more } = await gather(context);
  const alerts = report.groups.flatMap(({ rules }) =>
    rules.flatMap((rule) => (rule.type === 'alerting' && rule.alerts) || []),
  );
  return successJson({ data: { alerts }, ...more });
}

export async function answerAlertmanagers(context: QueryContext): Promise<AnswerChunks> {
  const { report, more } = await gather(context);
  const [activeAlertmanagers, droppedAlertmanagers] = [report.active, report.dropped].map((urls) =>
    urls.map((url) => ({ url })),
  );
  return successJson({ data: { activeAlertmanagers, droppedAlertmanagers }, ...more });
}

export async function answerRules(context: QueryContext, { parameters }: ApiCall): Promise<AnswerChunks> {
  parameters.checkForm();
  const selectors = selectorsParameter(context.parse, parameters, withoutParameterName);
  const type = parameters.get('type').toLowerCase();
  if (!['', 'alert', 'record'].includes(type)) {
    throw invalidParameter('type', `not supported value ${JSON.stringify(type)}`);
  }
  const excludesAlerts = parameters.get('exclude_alerts').toLowerCase();
  if (excludesAlerts !== '' && goBoolean(excludesAlerts) === undefined) {
    throw invalidParameter('exclude_alerts', `error converting exclude_alerts: ${badGoBoolean(excludesAlerts)}`);
  }
  checkPage(parameters);
  // Without brackets they are Mimir's, which Grafana sends to a node.
  const [names, groupNames, files] = ['rule_name', 'rule_group', 'file'].map((name) =>
    [parameters.all(`${name}[]`), parameters.all(name)].find(({ length }) => length > 0),
  );
  const isAmong = (value: string, chosen: readonly string[] = []): boolean =>
    chosen.length === 0 || chosen.includes(value);
  const isChosen = (rule: ShownRule): boolean =>
    rule.type.startsWith(type) &&
    isAmong(rule.name, names) &&
    (selectors.length === 0 ||
      selectors.some((matchers) => matchers.every((matcher) => matcher.matchesLabels(Labels.of(rule.labels)))));
  const shown = (rule: ShownRule): ShownRule =>
    rule.type === 'alerting' && goBoolean(excludesAlerts) ? { ...rule, alerts: null } : rule;
  const { report, more } = await gather(context);
  const token = parameters.get('group_next_token');
  const first = token === '' ? 0 : report.groups.findIndex((group) => tokenOf(group) === token);
  if (first < 0)
    throw invalidParameter('group_next_token', `invalid group_next_token '${token}'. were rule groups changed?`);
  const groups = report.groups
    .slice(first)
    .filter(({ name, file }) => isAmong(name, groupNames) && isAmong(file, files))
    .map((group) => ({ ...group, rules: group.rules.filter(isChosen).map(shown) }))
    .filter(({ rules }) => rules.length > 0);
  const [next] = groups.splice(Number(parameters.get('group_limit')) || groups.length);
  return successJson({ data: { groups, groupNextToken: next && tokenOf(next) }, ...more });
}

const groupsCountMax = 2 ** 31 - 1;

function checkPage(parameters: Parameters): void {
  const limit = parameters.get('group_limit');
  const token = parameters.get('group_next_token');
  if (limit === '') {
    if (token === '') return;
    const reason = 'group_limit needs to be present in order to paginate over the groups';
    throw invalidParameter('group_next_token', reason);
  }
  const problem = /^[+-]?\d+$/.test(limit) ? 'value out of range' : 'invalid syntax';
  if (problem === 'invalid syntax' || Math.abs(Number(limit)) > groupsCountMax) {
    const reason = `strconv.ParseInt: parsing ${JSON.stringify(limit)}: ${problem}`;
    throw invalidParameter('group_limit', `group_limit needs to be a valid number: ${reason}`);
  }
  if (Number(limit) <= 0) throw invalidParameter('group_limit', 'group_limit needs to be greater than 0');
}
