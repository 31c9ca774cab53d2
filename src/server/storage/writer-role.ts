// A writer: writes parts for the compactor, those of flushes or those of merges. Writes may wait for a flush, so only a
// writer of merges has a low priority.
import { serveWriter } from '../../storage/index.ts';
import { type RoleContext, type StorageStart, storagePorts } from '../role.ts';

export interface WriterStart extends StorageStart {
  readonly kind: 'flush' | 'merge';
}

export function startWriterRole({ ports, channel, isInterrupted, ...role }: RoleContext): void {
  const start = role.start as WriterStart;
  if (start.kind === 'merge') ports.lowerThreadPriority(10);
  serveWriter(channel, { ...storagePorts(ports, start), memory: start.memory, isInterrupted });
}
