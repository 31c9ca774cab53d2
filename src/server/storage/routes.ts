// The routes that the threads of storage answer: metadata, deletes and maintenance.
import {
  cleanTombstonesHandler,
  type DeleteSeriesDependencies,
  deleteSeriesHandler,
  metadataHandler,
  readChangeParameters,
  snapshotHandler,
} from '../../api/index.ts';
import { errorMessage, reportIfBug } from '../../base/index.ts';
import type { Matcher } from '../../model/index.ts';
import type { Clock, HttpHandler } from '../../ports/index.ts';
import { defaultIngesterLimits } from '../../storage/index.ts';
import { noAnswer, type NodeRoute, route } from '../common/route.ts';
import type { StorageThreads } from './storage-threads.ts';
import { DeleteAllowance } from '../tenants/delete-allowance.ts';
import { DeleteRoom } from './delete-room.ts';

interface StorageServices {
  readonly clock: Clock;
  readonly storage: StorageThreads;
  /** The metadata that a restricted reader may see. */
  readonly permittedMetadata: HttpHandler;
  /** How far this node's clock is behind those of most members. */
  readonly clockBehindMs: () => number;
  readonly storedSelectors: DeleteSeriesDependencies['storedSelectors'];
  deleteSeries(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Promise<void>;
}

/** Writes may be ahead of the clocks of most members. The samples of this node count too, because its clock may have been set back. */
async function newestStoredMs({ clock, storage, clockBehindMs }: StorageServices): Promise<number> {
  const acceptedMs = clock.nowMs() + Math.ceil(clockBehindMs()) + defaultIngesterLimits.futureMs;
  // In this order, samples that are flushed meanwhile are not missed.
  const { headMaxMs = acceptedMs } = await storage.ingester.call('status', undefined);
  const { maxMs = acceptedMs } = (await storage.reports.latest()).status;
  return Math.max(acceptedMs, headMaxMs, maxMs);
}

export function storageRoutes(services: StorageServices): NodeRoute[] {
  const { ingester, compactor } = services.storage;
  const { clock } = services;
  const deletes = new DeleteAllowance(clock);
  const room = new DeleteRoom(() => compactor.call('pendingDeletesSize', undefined));
  const flush = (): Promise<void> => ingester.call('flush', undefined);
  const compact = (): Promise<void> => compactor.call('compact', undefined);
  const allMetadata = metadataHandler((metric, tenants) => ingester.call('metadata', { metric, tenants }));
  const metadata: HttpHandler = (request) =>
    request.permitted ? services.permittedMetadata(request) : allMetadata(request);
  const remove = deleteSeriesHandler({
    frontEnd,
    deleteSeries: (selectors, ...range) => room.admit(selectors, () => services.deleteSeries(selectors, ...range)),
    storedSelectors: services.storedSelectors,
    allowDelete: (tenant) => deletes.take(tenant),
    newestMs: () => newestStoredMs(services),
  });
  const clean = cleanTombstonesHandler({
    async cleanDeleted() {
      await flush();
      await compactor.call('cleanDeleted', undefined);
    },
  });
  const snapshot = snapshotHandler({
    async snapshot(isWithHead) {
      if (isWithHead) await flush();
      return compactor.call('snapshot', undefined);
    },
  });
  const tsdb = 'POST PUT /api/v1/admin/tsdb';
  return [
    route('read', 'GET /api/v1/metadata', 'Metric metadata: type, help and unit', metadata, {
      parameters: 'metric limit limit_per_metric',
      tenancy: 'own',
      servesRestricted: true,
    }),
    route('admin', `${tsdb}/delete_series`, 'Deletes samples', remove, {
      parameters: 'match[] start end',
      tenancy: 'one',
      ...noAnswer,
    }),
    route('admin', `${tsdb}/clean_tombstones`, 'Removes deleted samples from the disk', clean, noAnswer),
    route('admin', `${tsdb}/snapshot`, 'Takes a snapshot of the data of this node', snapshot, {
      parameters: 'skip_head',
      isSnapshot: true,
    }),
    route('admin', 'POST /internal/flush', '', maintenance(flush)),
    route('admin', 'POST /internal/compact', '', maintenance(compact)),
  ];
}

/**
 * Loads the parser of PromQL when it is first needed: the main thread evaluates no queries, and most nodes never delete
 * anything.
 */
async function frontEnd(): ReturnType<DeleteSeriesDependencies['frontEnd']> {
  const [parse, numbers] = await Promise.all([
    import('../../promql/parse/index.ts'),
    import('../../promql/numbers/index.ts'),
  ]);
  return { parse, numbers };
}

/** Runs maintenance at once, for tests and benchmarks that can't wait for the node's schedule. */
function maintenance(run: () => Promise<void>): HttpHandler {
  return async (request) => {
    await readChangeParameters(request, {});
    try {
      await run();
      return { status: 204, headers: {} };
    } catch (error) {
      reportIfBug(error);
      return {
        status: 500,
        headers: { 'content-type': 'text/plain; charset=utf-8' },
        body: `${errorMessage(error)}\n`,
      };
    }
  };
}
