// /api/v1/rules, …/alerts and …/alertmanagers, for the whole cluster. Of each group, the member that has evaluated the newest slot counts.
// Parameters are checked as in Prometheus, so that mistakes give the same errors.
import { hashText } from '../base/index.ts';
import { defaultTenant, hasTenant, Labels, onlyTenant, tenantLabel, type Tenants } from '../model/index.ts';
import type { HttpAnswer } from '../ports/index.ts';
import type * as PromqlParse from '../promql/parse/index.ts';
import { selectorsParameter, withoutParameterName } from './discovery.ts';
import { ApiError, errorAnswer, invalidParameter, successAnswer } from './errors.ts';
import { badGoBoolean, goBoolean, Parameters } from './parameters.ts';
import type { RuleReport, ShownAlert, ShownGroup, ShownRule } from './rule-pages.ts';

/** What the members say of their rules. */
export interface GatheredReports {
  /** Each is a RuleReport as JSON. This node's comes first, and has all groups. On a single node, the name is empty. */
  readonly reports: readonly { readonly node: string; readonly json: string }[];
  readonly warnings: readonly string[];
}

export type RuleStateEndpoint = 'rules' | 'alerts' | 'alertmanagers';

/** Plain data, so that any thread can answer it. */
export interface RuleStateCall {
  readonly endpoint: RuleStateEndpoint;
  readonly queryText: string;
  readonly tenants: Tenants;
  readonly gathered: GatheredReports;
}

type LoadParser = () => Promise<typeof PromqlParse>;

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

function unite({ gathered, tenants }: RuleStateCall): RuleReport & { readonly warnings: readonly string[] } {
  const { reports, warnings: unheard } = gathered;
  const all = reports.map(({ node, json }) => ({ node, ...(JSON.parse(json) as RuleReport) }));
  const groups = new Map(all[0]?.groups.map((group) => [keyOf(group), group]));
  for (const { node, groups: told } of all) {
    for (const group of told) {
      const known = groups.get(keyOf(group));
      const ms = Date.parse(group.lastEvaluation);
      const knownMs = Date.parse(known?.lastEvaluation ?? '');
      // A member may not have heard of a change yet.
      const isBetter =
        known && ms > 0 && (known === group || ms > knownMs) && definitionOf(known) === definitionOf(group);
      if (isBetter) groups.set(keyOf(group), { ...group, ...(node && { node }) });
    }
  }
  const united = (field: 'active' | 'dropped'): string[] => [...new Set(all.flatMap((report) => report[field]))].sort();
  const shown = groupsOf(tenants, [...groups.values()]);
  const warnings = [...unheard, ...shown.flatMap(unlistedOf)];
  return { groups: shown, active: united('active'), dropped: united('dropped'), warnings };
}

function answerAlerts(call: RuleStateCall): HttpAnswer {
  const { groups, warnings } = unite(call);
  const alerts = groups.flatMap(({ rules }) =>
    rules.flatMap((rule) => (rule.type === 'alerting' && rule.alerts) || []),
  );
  return successAnswer({ alerts }, warnings);
}

function answerAlertmanagers(call: RuleStateCall): HttpAnswer {
  const { active, dropped, warnings } = unite(call);
  const [activeAlertmanagers, droppedAlertmanagers] = [active, dropped].map((urls) => urls.map((url) => ({ url })));
  return successAnswer({ activeAlertmanagers, droppedAlertmanagers }, warnings);
}

async function answerRules(call: RuleStateCall, loadParser: LoadParser): Promise<HttpAnswer> {
  const parameters = new Parameters(call.queryText);
  parameters.checkForm();
  const hasSelectors = parameters.all('match[]').length > 0;
  const selectors = hasSelectors ? selectorsParameter(await loadParser(), parameters, withoutParameterName) : [];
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
  const report = unite(call);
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
  return successAnswer({ groups, groupNextToken: next && tokenOf(next) }, report.warnings);
}

const answerers = { rules: answerRules, alerts: answerAlerts, alertmanagers: answerAlertmanagers };

/** A client's mistake is returned as an answer, because an ApiError would lose its type on the way to another thread. */
export async function answerRuleState(call: RuleStateCall, loadParser: LoadParser): Promise<HttpAnswer> {
  try {
    return await answerers[call.endpoint](call, loadParser);
  } catch (error) {
    if (error instanceof ApiError) return errorAnswer(error);
    throw error;
  }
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
