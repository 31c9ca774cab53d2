// A writer: writes parts for the compactor, those of flushes or those of merges. Writes may wait for a flush, so only a
// writer of merges has a low priority.
import { serveWriter } from '../../storage/index.ts';
import { bucketOf } from './bucket-client.ts';
import { type RoleContext, type StorageStart, storagePorts } from '../common/role.ts';

export interface WriterStart extends StorageStart {
  readonly kind: 'flush' | 'merge';
}

export function startWriterRole({ ports, channel, isInterrupted, ...role }: RoleContext): void {
  const start = role.start as WriterStart;
  if (start.kind === 'merge') ports.lowerThreadPriority(10);
  const bucket = bucketOf({ ports, channels: role.channels });
  serveWriter(channel, { ...storagePorts(ports, start), bucket, memory: start.memory, isInterrupted });
}
