// A helper of the piece worker or the share worker. Its priority is below that of the compactor, which flushes on a node with few CPUs.
import { servePieceHelper } from '../../storage/index.ts';
import { type RoleContext, storagePorts, type StorageStart } from '../common/role.ts';
import { bucketOf } from './bucket-client.ts';

export function startPieceHelperRole(role: RoleContext): void {
  const { ports, channel } = role;
  ports.lowerThreadPriority(15);
  const start = role.start as StorageStart;
  servePieceHelper(channel, {
    ...storagePorts(ports, start),
    bucket: bucketOf(role),
    indexMemoryBytesMax: start.memory.pieceIndexBytesMax,
    cacheBytesMax: start.memory.pieceCacheBytesMax,
    collectGarbage: ports.collectGarbage,
  });
}
