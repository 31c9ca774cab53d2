// Where the calls of backups and restores enter a node. Their code is loaded with the first one, because a node starts faster without it.
import type { RememberedDelete } from '../../backup/index.ts';
import { errorMessage } from '../../base/index.ts';
import type { MemberForBackups } from '../../cluster/index.ts';
import type { Clock, Disk, Log, Random } from '../../ports/index.ts';
import type { ReadStorage } from '../cluster/reading-worker.ts';
import type { DoorService } from './door-service.ts';
import { SingleIdentity } from './single-identity.ts';

export interface BackupDoorOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly disk: Disk;
  readonly storage: ReadStorage;
  readonly documents: { saved(): Promise<Uint8Array>; restore(saved: Uint8Array): Promise<number> };
  readonly tenantSwitch: { turnOn(): Promise<void> };
  readonly isReady: () => boolean;
  /** Undefined on a single node. Throws CLUSTER_NOT_JOINED. */
  readonly member: (() => MemberForBackups) | undefined;
}

export class BackupDoor {
  readonly #options: BackupDoorOptions;
  readonly #identity: SingleIdentity;
  #service: Promise<DoorService> | undefined;

  constructor(options: BackupDoorOptions) {
    this.#options = options;
    this.#identity = new SingleIdentity(options.disk, options.random);
    try {
      if (!options.member) this.#identity.settle();
    } catch (error) {
      // The first backup tries again, and fails if the cause is still there.
      this.#warn(error);
    }
  }

  #warn(error: unknown): void {
    this.#options.log.warn('backup-memory-failed', { reason: errorMessage(error) });
  }

  #open(): Promise<DoorService> {
    return (this.#service ??= import('./door-service.ts').then(
      (loaded) => new loaded.DoorService(this.#options, this.#identity),
    ));
  }

  /** A call of a runner. `mayChange`: it may store something. */
  async answer(message: Uint8Array, mayChange: boolean): Promise<Uint8Array> {
    return (await this.#open()).answer(message, mayChange);
  }

  /** A call that another member has passed on. */
  async answerMember(message: Uint8Array): Promise<Uint8Array> {
    return (await this.#open()).answerMember(message);
  }

  /** For a single node, whose storage forgets a delete with its samples. Never rejects, because the delete has happened. */
  async noteDelete(made: RememberedDelete): Promise<void> {
    await this.#open()
      .then((service) => service.noteDelete(made))
      .catch((error: unknown) => this.#warn(error));
  }

  async close(): Promise<void> {
    await (await this.#service)?.close();
  }
}
