// The backups that this node makes by itself, as the configuration file says. Its runner uses the node's own door.
import { BackupSchedule, type BackupSettings, RunningStore, type ScheduleStatus } from '../../backup/index.ts';
import type { OpenObjectStore, Random } from '../../ports/index.ts';
import { followNodeFile, type NodeFilePorts } from '../config-files/node-file.ts';
import type { BackupDoor } from './door.ts';

export interface OwnBackupsPorts extends NodeFilePorts {
  readonly random: Random;
  readonly openObjects: OpenObjectStore;
}

export class OwnBackups {
  readonly #stopFollowing: () => void;
  #running: { readonly schedule: BackupSchedule; readonly settingsText: string } | undefined;

  /** Throws CONFIG_FILE. */
  constructor(configFile: string, ports: OwnBackupsPorts, door: BackupDoor, isReady: () => boolean) {
    const { clock, random } = ports;
    const origin = new RunningStore({
      place: 'this cluster',
      clock,
      random,
      send: (message) => door.answer(message, false),
    });
    const standing = async () => (isReady() ? origin.standing() : undefined);
    const apply = (settings: BackupSettings | undefined): void => {
      const settingsText = JSON.stringify(settings);
      if (settingsText === this.#running?.settingsText) return;
      this.#running?.schedule.stop();
      this.#running = settings && {
        settingsText,
        schedule: new BackupSchedule(settings, { ...ports, origin, standing }),
      };
    };
    this.#stopFollowing = followNodeFile(configFile, ports, ({ backup }) => apply(backup));
  }

  /** Undefined if the file asks for no backups. */
  status(): ScheduleStatus | undefined {
    return this.#running?.schedule.status();
  }

  stop(): void {
    this.#stopFollowing();
    this.#running?.schedule.stop();
  }
}
