// The route that shows active series and their limits.
import { successAnswer } from '../../api/index.ts';
import type { HttpHandler } from '../../ports/index.ts';
import { type NodeRoute, route } from '../route.ts';
import type { SeriesService } from './series-service.ts';

export interface LimitRouteDependencies {
  readonly series: SeriesService;
}

export function limitRoutes({ series }: LimitRouteDependencies): NodeRoute[] {
  const page: HttpHandler = async ({ tenants }) => successAnswer(await series.page(tenants ?? 'all'));
  return [
    route('read', 'GET /api/v1/status/limits', 'Active series, their limits, and the metrics that grow fastest', page),
  ];
}
