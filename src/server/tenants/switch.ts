// Turns tenants on, for ever. That changes what requests see, so the cluster state and the MANIFEST of each data directory record it
// before the first series of a tenant is stored.
import { errorMessage, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';

export interface TenantSwitchOptions {
  readonly log: Log;
  /** Undefined on a single node. Resolves when the cluster state has the switch. */
  readonly inCluster: (() => Promise<void>) | undefined;
  /** Resolves when MANIFEST has it. */
  inDirectory(): Promise<void>;
}

export class TenantSwitch {
  readonly #options: TenantSwitchOptions;
  #isOn = false;
  #isSaved = false;
  #saving: Promise<void> | undefined;

  constructor(options: TenantSwitchOptions) {
    this.#options = options;
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  /** The directory had it at the start. */
  noteSaved(): void {
    this.#isOn = true;
    this.#isSaved = true;
  }

  /** The cluster state has it. That file is the record that counts, so a failure may wait for the next call. */
  noteHeard(): void {
    this.#isOn = true;
    if (!this.#isSaved) this.#save().catch(reportIfBug);
  }

  /** Resolves when tenants may be stored. Throws TENANTS_UNAVAILABLE. */
  async turnOn(): Promise<void> {
    try {
      await this.#options.inCluster?.();
      if (!this.#isSaved) await this.#save();
    } catch (cause) {
      reportIfBug(cause);
      throw new TimbalaError('TENANTS_UNAVAILABLE', `tenants can't be used yet: ${errorMessage(cause)}`, { cause });
    }
  }

  #save(): Promise<void> {
    return (this.#saving ??= this.#saveOnce().finally(() => (this.#saving = undefined)));
  }

  async #saveOnce(): Promise<void> {
    await this.#options.inDirectory();
    this.noteSaved();
    this.#options.log.info('tenants-on');
  }
}
