// The routes for targets. Any node answers for the whole cluster, also one that does not scrape.
import { type AskMembers, targetHandlers } from '../../api/index.ts';
import { SelectorBudget } from '../../model/index.ts';
import { type NodeRoute, route, withTenancy } from '../common/route.ts';

export function scrapeRoutes(askAboutTargets: AskMembers): NodeRoute[] {
  const handlers = targetHandlers(askAboutTargets, async (text) =>
    (await import('../../promql/parse/index.ts')).parseSelector(text, new SelectorBudget('kept')),
  );
  const get = (path: string, text: string, name: keyof typeof handlers, parameters?: string): NodeRoute =>
    route('read', `GET /api/v1/${path}`, text, handlers[name], parameters ? { parameters } : {});
  return withTenancy('own', [
    get('targets', 'Targets, and the result of their last scrape', 'targets', 'state scrapePool search health'),
    get(
      'targets/metadata',
      'Type, help and unit of the metrics of each target',
      'metadata',
      'match_target metric limit',
    ),
    // The labels of a pod may be too long for a URL.
    {
      ...get(
        'targets/relabel_steps',
        'Labels after each step of relabel_configs',
        'steps',
        'scrapePool labels target_labels reason',
      ),
      methods: ['GET', 'POST'],
    },
    get('targets/explain', 'What happened to a metric in the last scrapes', 'metric', 'metric scrapePool'),
    get('scrape_pools', 'The names of the jobs', 'pools'),
    get('scrape_pools/config', 'The configuration of a job, without secrets', 'config', 'scrapePool'),
    get('status/jobs', 'The jobs, with their numbers of targets', 'jobs', 'search'),
  ]);
}
