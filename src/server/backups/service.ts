// Where the calls of backups and restores enter a node. Their code is loaded with the first one, because a node starts faster without it.
import type { RememberedDelete } from '../../backup/index.ts';
import { errorMessage, reportIfBug } from '../../base/index.ts';
import type { BackupCoordinator } from './coordinator.ts';
import type { BackupServiceOptions } from './options.ts';
import { SingleIdentity } from './single-identity.ts';

export class BackupService {
  readonly #options: BackupServiceOptions;
  readonly #identity: SingleIdentity;
  #coordinator: Promise<BackupCoordinator> | undefined;

  constructor(options: BackupServiceOptions) {
    this.#options = options;
    this.#identity = new SingleIdentity(options.disk, options.random);
    try {
      if (!options.member) this.#identity.settle();
    } catch (error) {
      reportIfBug(error);
      // The first backup tries again, and fails if the cause is still there.
      this.#warn(error);
    }
  }

  #warn(error: unknown): void {
    this.#options.log.warn('backup-memory-failed', { reason: errorMessage(error) });
  }

  #open(): Promise<BackupCoordinator> {
    return (this.#coordinator ??= import('./coordinator.ts').then(
      (loaded) => new loaded.BackupCoordinator(this.#options, this.#identity),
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
      .then((coordinator) => coordinator.noteDelete(made))
      .catch((error: unknown) => {
        reportIfBug(error);
        this.#warn(error);
      });
  }

  async close(): Promise<void> {
    await (await this.#coordinator)?.close();
  }
}
