// The piece worker: writes, reads and checks the pieces that fill a node. It has the low priority of the compactor.
import { servePieceFiles } from '../../distributed/index.ts';
import { PieceFiles } from '../../storage/index.ts';
import { openRoleReader } from '../storage/role-reader.ts';
import { type RoleContext, storagePorts, type StorageStart } from '../role.ts';

export async function startPiecesRole(role: RoleContext): Promise<void> {
  role.ports.lowerThreadPriority(10);
  const start = role.start as StorageStart;
  const { pieceIndexBytesMax: indexMemoryBytesMax, pieceCacheBytesMax: cacheBytesMax } = start.memory;
  const reader = await openRoleReader(role, cacheBytesMax);
  const files = new PieceFiles({ ...storagePorts(role.ports, start), reader, indexMemoryBytesMax, cacheBytesMax });
  servePieceFiles(role.channel, files);
}
