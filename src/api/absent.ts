// Routes for features of Prometheus that Timbala lacks, such as notifications. Prometheus's
// own interface and client libraries call them and show an error page if one fails. So the answers are valid, but
// empty.
import type { HttpHandler } from '../ports/index.ts';
import { successAnswer } from './errors.ts';

const empty = (path: string, data: unknown): AbsentRoute => ({
  path,
  text: 'Always empty',
  handler: () => successAnswer(data),
});

interface AbsentRoute {
  readonly path: string;
  readonly text: string;
  readonly handler: HttpHandler;
  readonly answerType?: string;
}

/** For the method GET. */
export const absentRoutes: readonly AbsentRoute[] = [
  // Prometheus reports the progress of the replay in segments here. Timbala has the metrics `timbala_replay_…` and its
  // log for that.
  empty('/api/v1/status/walreplay', { min: 0, max: 0, current: 0 }),
  empty('/api/v1/notifications', []),
  {
    // The interface then polls the list.
    path: '/api/v1/notifications/live',
    text: 'Reports that there is no notification stream',
    handler: () => ({ status: 204, headers: {} }),
    answerType: '',
  },
];
