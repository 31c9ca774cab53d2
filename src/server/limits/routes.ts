// The route that shows active series and their limits.
import { overseenBy, statusHandler, tenantsOf } from '../../api/index.ts';
import { type NodeRoute, route } from '../route.ts';
import type { SeriesService } from './series-service.ts';

export interface LimitRouteDependencies {
  readonly series: SeriesService;
}

export function limitRoutes({ series }: LimitRouteDependencies): NodeRoute[] {
  // An operator who is not bound can't choose, and must find a flood in any tenant.
  const page = statusHandler(
    async (request) => (await series.gather(request.isBound ? tenantsOf(request) : overseenBy(request))).page,
  );
  return [
    route('read', 'GET /api/v1/status/limits', 'Active series, their limits, and the metrics that grow fastest', page, {
      tenancy: 'own',
    }),
  ];
}
