// The routes for the state of rules and alerts, Mimir's routes for rules, and that of a backfill.
import { backfillHandler, type DocumentControl, rulerHandlers, type RuleStateEndpoint } from '../../api/index.ts';
import type { Clock, HttpHandler } from '../../ports/index.ts';
import { type NodeRoute, route, withTenancy } from '../common/route.ts';
import { documentsOf } from '../tenants/documents.ts';
import type { TenantSwitch } from '../tenants/switch.ts';
import type { RuleStateRounds } from './rule-state.ts';

const yaml = 'application/yaml';
/** mimirtool uses the first. Grafana uses the second, below the address of its data source. */
const rulerPaths = ['/prometheus/config/v1/rules', '/config/v1/rules'];
const ruleFilters =
  'match[] type rule_name[] rule_group[] file[] rule_name rule_group file exclude_alerts group_limit group_next_token';

export function ruleRoutes(
  state: RuleStateRounds,
  documents: DocumentControl,
  tenantSwitch: TenantSwitch,
  backfill: Parameters<typeof backfillHandler>[0],
  clock: Clock,
): NodeRoute[] {
  const ruler =
    (name: keyof ReturnType<typeof rulerHandlers>): HttpHandler =>
    (request) =>
      rulerHandlers(documentsOf(request, documents, tenantSwitch))[name](request);
  const fill = backfillHandler(
    backfill,
    () => import('../../promql/numbers/index.ts'),
    () => clock.nowMs(),
  );
  const ofMimir = rulerPaths.flatMap((path) => [
    route('read', `GET ${path}`, 'All rule groups, as in Mimir', ruler('list'), { answerType: yaml }),
    route('read', `GET ${path}/:namespace`, 'The groups of a namespace', ruler('list'), { answerType: yaml }),
    route('read', `GET ${path}/:namespace/:group`, 'One group', ruler('get'), { answerType: yaml }),
    route('rules', `POST ${path}/:namespace`, 'Adds or replaces a group', ruler('set'), { bodyType: yaml }),
    route('rules', `DELETE ${path}/:namespace`, 'Removes the groups of a namespace', ruler('removeNamespace')),
    route('rules', `DELETE ${path}/:namespace/:group`, 'Removes a group', ruler('removeGroup')),
  ]);
  const ofState = (endpoint: RuleStateEndpoint, text: string, parameters = ''): NodeRoute =>
    route('read', `GET /api/v1/${endpoint}`, text, (request) => state.answer(request, endpoint), {
      isFollowed: true,
      parameters,
      tenancy: 'own',
    });
  return [
    ofState('rules', 'Rule groups, and their last evaluation', ruleFilters),
    ofState('alerts', 'Pending and firing alerts'),
    ofState('alertmanagers', 'The Alertmanagers of all members'),
    route('rules', 'POST /api/v1/rules/backfill', 'Evaluates a recording rule for the past', fill, {
      parameters: 'rule position start end mode',
      tenancy: 'one',
    }),
    ...withTenancy('one', ofMimir),
  ];
}
