// The piece worker: writes, reads and checks the pieces that fill a node. It has the low priority of the compactor.
import { servePieceFiles } from '../../distributed/index.ts';
import { openRolePieces } from '../storage/role-reader.ts';
import type { RoleContext } from '../common/role.ts';

export async function startPiecesRole(role: RoleContext): Promise<void> {
  role.ports.lowerThreadPriority(10);
  const { files } = await openRolePieces(role);
  servePieceFiles(role.channel, files);
}
