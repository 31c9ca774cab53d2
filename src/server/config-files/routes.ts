// The route that reads a node's files again, as in Prometheus.
import { readChangeParameters, toApiError } from '../../api/index.ts';
import type { HttpHandler } from '../../ports/index.ts';
import { type NodeRoute, plainAnswer, route } from '../common/route.ts';

export function reloadRoutes(reload: () => Promise<void>): NodeRoute[] {
  const headers = { 'content-type': 'text/plain; charset=utf-8' };
  const handler: HttpHandler = async (request) => {
    await readChangeParameters(request, {});
    try {
      await reload();
      return { status: 200, headers, body: '' };
    } catch (thrown) {
      const { type, message } = toApiError(thrown);
      // Prometheus's status and words, which reloaders know. 503 is for good files that wait for the cluster.
      return { status: type === 'unavailable' ? 503 : 500, headers, body: `failed to reload config: ${message}\n` };
    }
  };
  return [route('admin', 'POST PUT /-/reload', 'Reloads the configuration files', handler, plainAnswer)];
}
