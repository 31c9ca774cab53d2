// Routes for features of Prometheus that Timbala lacks, such as targets and notifications. Prometheus's
// own interface and client libraries call them and show an error page if one fails. So the answers are valid, but
// empty.
import type { HttpHandler } from '../ports/index.ts';
import { ApiError, errorAnswer, successAnswer } from './errors.ts';
import { Parameters } from './parameters.ts';

const empty = (path: string, data: unknown): AbsentRoute => ({
  path,
  text: 'Always empty',
  handler: () => successAnswer(data),
});

/** There are no scrape pools. The parameters are checked as in Prometheus. */
function absentPool(path: string, ...needed: readonly string[]): AbsentRoute {
  const handler: HttpHandler = ({ queryText }) => {
    const parameters = new Parameters(queryText);
    const missing = needed.find((name) => parameters.get(name) === '');
    const pool = JSON.stringify(parameters.get('scrapePool'));
    const reason =
      missing === undefined
        ? `error retrieving scrape config: scrape pool ${pool} not found`
        : `no ${missing} parameter provided`;
    return errorAnswer(new ApiError('bad_data', reason));
  };
  return { path, text: 'Always an error: there are no scrape pools', handler, parameters: needed.join(' ') };
}

interface AbsentRoute {
  readonly path: string;
  readonly text: string;
  readonly handler: HttpHandler;
  readonly parameters?: string;
  readonly answerType?: string;
}

/** For the method GET. */
export const absentRoutes: readonly AbsentRoute[] = [
  empty('/api/v1/targets', { activeTargets: [], droppedTargets: [], droppedTargetCounts: {} }),
  empty('/api/v1/targets/metadata', []),
  empty('/api/v1/scrape_pools', { scrapePools: [] }),
  absentPool('/api/v1/scrape_pools/config', 'scrapePool'),
  absentPool('/api/v1/targets/relabel_steps', 'scrapePool', 'labels'),
  // Prometheus reports the progress of the replay in segments here. Timbala has the metrics `timbala_replay_…` and its
  // log for that.
  empty('/api/v1/status/walreplay', { min: 0, max: 0, current: 0 }),
  empty('/api/v1/notifications', []),
  {
    // The interface then polls the list.
    path: '/api/v1/notifications/live',
    text: 'Tells that there is no stream of notifications',
    handler: () => ({ status: 204, headers: {} }),
    answerType: '',
  },
];
