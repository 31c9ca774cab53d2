// The routes that show and change cluster documents, Mimir's among them, and that of a backfill. Query workers answer /api/v1/rules.
import {
  type BackfillCall,
  backfillHandler,
  type BackfillPart,
  changeDocumentsHandler,
  type DocumentControl,
  documentsHandler,
  rulerHandlers,
} from '../../api/index.ts';
import { type NodeRoute, route } from '../route.ts';

export interface RuleRouteDependencies {
  readonly documents: DocumentControl;
  backfill(call: BackfillCall): Promise<BackfillPart>;
  nowMs(): number;
}

const yaml = 'application/yaml';
/** mimirtool uses the first. Grafana uses the second, below the address of its data source. */
const rulerPaths = ['/prometheus/config/v1/rules', '/config/v1/rules'];

export function ruleRoutes({ documents, backfill, nowMs }: RuleRouteDependencies): NodeRoute[] {
  const { list, get, set, removeGroup, removeNamespace } = rulerHandlers(documents);
  const fill = backfillHandler(backfill, () => import('../../promql/numbers/index.ts'), nowMs);
  return [
    route('read', 'GET /api/v1/documents', 'The cluster documents, or the text of one', documentsHandler(documents), {
      parameters: 'name',
    }),
    route('rules', 'POST /api/v1/documents', 'Changes cluster documents', changeDocumentsHandler(documents), {
      bodyType: 'application/json',
    }),
    route('rules', 'POST /api/v1/rules/backfill', 'Evaluates a recording rule for the past', fill, {
      parameters: 'rule position start end',
    }),
    ...rulerPaths.flatMap((path) => [
      route('read', `GET ${path}`, 'All groups of rules, as in Mimir', list, { answerType: yaml }),
      route('read', `GET ${path}/:namespace`, 'The groups of a namespace', list, { answerType: yaml }),
      route('read', `GET ${path}/:namespace/:group`, 'One group', get, { answerType: yaml }),
      route('rules', `POST ${path}/:namespace`, 'Adds or replaces a group', set, { bodyType: yaml }),
      route('rules', `DELETE ${path}/:namespace`, 'Removes the groups of a namespace', removeNamespace),
      route('rules', `DELETE ${path}/:namespace/:group`, 'Removes a group', removeGroup),
    ]),
  ];
}
