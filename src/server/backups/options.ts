// What backups and restores need of the node.
import type { MemberForBackups } from '../../cluster/index.ts';
import type { Members } from '../../cluster/members/index.ts';
import type { Clock, Disk, Log, OpenObjectStore, Random } from '../../ports/index.ts';
import type { ReadStorage } from '../cluster/reading-worker.ts';

export interface BackupServiceOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly disk: Disk;
  readonly openObjects: OpenObjectStore;
  readonly storage: ReadStorage;
  readonly documents: { saved(): Promise<Uint8Array>; restore(saved: Uint8Array): Promise<number> };
  readonly tenantSwitch: { turnOn(): Promise<void> };
  readonly members: Members;
  readonly isReady: () => boolean;
  /** Undefined on a single node. Throws CLUSTER_NOT_JOINED. */
  readonly member: (() => MemberForBackups) | undefined;
}
