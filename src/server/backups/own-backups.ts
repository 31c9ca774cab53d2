// The backups that this node makes by itself, as the configuration file says. The node is both their runner and their coordinator.
import { BackupSchedule, type BackupSettings, RunningStore, type ScheduleStatus } from '../../backup/index.ts';
import type { Clock, Log, OpenObjectStore, Random } from '../../ports/index.ts';

export interface OwnBackupsPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly openObjects: OpenObjectStore;
}

export class OwnBackups {
  readonly #scheduleOf: (settings: BackupSettings) => BackupSchedule;
  #running: { readonly schedule: BackupSchedule; readonly settingsText: string } | undefined;

  constructor(
    ports: OwnBackupsPorts,
    service: { answer(message: Uint8Array, mayChange: boolean): Promise<Uint8Array> },
    isReady: () => boolean,
    isOtherAtWork: () => Promise<boolean>,
  ) {
    const { clock, random } = ports;
    const origin = new RunningStore({
      place: 'this cluster',
      clock,
      random,
      send: (message) => service.answer(message, false),
    });
    const standing = async () => (isReady() ? origin.standing() : undefined);
    this.#scheduleOf = (settings) => new BackupSchedule(settings, { ...ports, origin, standing, isOtherAtWork });
  }

  /** Undefined: no backups are made. */
  apply(settings: BackupSettings | undefined): void {
    const settingsText = JSON.stringify(settings);
    if (settingsText === this.#running?.settingsText) return;
    this.#running?.schedule.stop();
    this.#running = settings && { settingsText, schedule: this.#scheduleOf(settings) };
  }

  get isAtWork(): boolean {
    return this.#running?.schedule.isAtWork ?? false;
  }

  /** Undefined if the file asks for no backups. */
  status(): ScheduleStatus | undefined {
    return this.#running?.schedule.status();
  }
}
