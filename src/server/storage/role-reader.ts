// Opens the storage for a worker that was started with channels to the ingester and the compactor.
import { present } from '../../base/index.ts';
import { PieceFiles, Reader } from '../../storage/index.ts';
import { bucketOf } from './bucket-client.ts';
import { type RoleContext, storagePorts, type StorageStart } from '../role.ts';

export function openRoleReader({ ports, start, channels }: RoleContext, cacheBytesMax: number): Promise<Reader> {
  return Reader.open({
    ...storagePorts(ports, start as StorageStart),
    bucket: bucketOf({ ports, channels }),
    ingester: present(channels['ingester'], 'channel to the ingester'),
    compactor: present(channels['compactor'], 'channel to the compactor'),
    caches: { bytesMax: cacheBytesMax },
  });
}

export async function openRolePieces(role: RoleContext): Promise<{ reader: Reader; files: PieceFiles }> {
  const start = role.start as StorageStart;
  const { pieceIndexBytesMax: indexMemoryBytesMax, pieceCacheBytesMax: cacheBytesMax } = start.memory;
  const reader = await openRoleReader(role, cacheBytesMax);
  return {
    reader,
    files: new PieceFiles({ ...storagePorts(role.ports, start), reader, indexMemoryBytesMax, cacheBytesMax }),
  };
}
