// Starts a worker that reads this node's storage for the cluster, or for backups.
import type { RpcPeer } from '../../base/index.ts';
import type { Channel, Workers } from '../../ports/index.ts';
import type { CompactorHandlers, IngesterHandlers } from '../storage/ingester-protocol.ts';
import type { StartedWorker } from '../common/on-demand-worker.ts';
import type { StorageStart } from '../common/role.ts';

/** The numbers of query workers begin with 1. */
const readerIds = { replica: 0, pieces: -1, shares: -2 };

export type ReadingRole = keyof typeof readerIds;

export interface ReadStorage {
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactor: RpcPeer<CompactorHandlers>;
  readonly start: StorageStart;
  readonly workers: Workers;
}

/** A role's previous worker must have been disconnected, which lets storage remove what that one has kept on disk. */
export function startReadingWorker(
  role: ReadingRole,
  { ingester, compactor, start, workers }: ReadStorage,
  channels: Readonly<Record<string, Channel>> = {},
): StartedWorker {
  const readerId = readerIds[role];
  const [ingesterEnd, readerOfIngester] = workers.createChannel();
  const [compactorEnd, readerOfCompactor] = workers.createChannel();
  ingester.notify('connectReader', { readerId, channel: ingesterEnd }, [ingesterEnd]);
  compactor.notify('connectReader', { readerId, channel: compactorEnd }, [compactorEnd]);
  return {
    worker: workers.spawn(role, start, { ...channels, ingester: readerOfIngester, compactor: readerOfCompactor }),
    disconnect() {
      ingester.notify('disconnectReader', { readerId });
      compactor.notify('disconnectReader', { readerId });
    },
  };
}
