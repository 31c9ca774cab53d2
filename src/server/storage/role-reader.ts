// Opens the storage for a worker that was started with channels to the ingester and the compactor.
import { present } from '../../base/index.ts';
import { PieceFiles, Reader } from '../../storage/index.ts';
import { bucketOf } from './bucket-client.ts';
import { connectPieceHelpers } from './piece-helpers.ts';
import { type RoleContext, storagePorts, type StorageStart } from '../common/role.ts';

export function openRoleReader(role: RoleContext, cacheBytesMax: number, bucket = bucketOf(role)): Promise<Reader> {
  const { ports, start, channels } = role;
  return Reader.open({
    ...storagePorts(ports, start as StorageStart),
    bucket,
    ingester: present(channels['ingester'], 'channel to the ingester'),
    compactor: present(channels['compactor'], 'channel to the compactor'),
    caches: { bytesMax: cacheBytesMax },
  });
}

export async function openRolePieces(role: RoleContext): Promise<{ reader: Reader; files: PieceFiles }> {
  const start = role.start as StorageStart;
  const { pieceIndexBytesMax: indexMemoryBytesMax, pieceCacheBytesMax: cacheBytesMax } = start.memory;
  const bucket = bucketOf(role);
  const reader = await openRoleReader(role, cacheBytesMax, bucket);
  const pool = present(role.channels['helpers'], 'channel to the helpers');
  const helpers = connectPieceHelpers(pool, start.memory.pieceHelpersCount, {
    suspect: (path) => reader.suspect(path),
  });
  const ports = { ...storagePorts(role.ports, start), bucket };
  return { reader, files: new PieceFiles({ ...ports, reader, helpers, indexMemoryBytesMax, cacheBytesMax }) };
}
