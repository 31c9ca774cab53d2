// Opens the reader of a worker that was started with channels to the ingester and the compactor.
import { present } from '../../base/index.ts';
import { Reader } from '../../storage/index.ts';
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
