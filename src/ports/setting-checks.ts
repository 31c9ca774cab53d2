// Checks settings that name something outside the node, before they are used. No check sends a request, or changes anything.
import type { ClientTls } from './http-client.ts';
import type { ObjectPlace } from './object-store.ts';

/** A place that is a folder, and has settings that only a bucket uses. The usual cause is a url that lacks `s3://`. */
export interface IdleSettings {
  readonly folder: string;
  /** True if the folder holds something. Refusing it could then cut a node off from its samples. */
  readonly isInUse: boolean;
  readonly remedy: string;
}

export interface SettingChecks {
  /** The address, and the files that the place names. Not the environment: a check may run elsewhere. Throws OBJECTS_INVALID. */
  checkPlace(place: ObjectPlace): Promise<void>;
  idleSettings(place: ObjectPlace): Promise<IdleSettings | undefined>;
  /** Throws if a certificate or the key is unfit. */
  checkTls(tls: ClientTls): void;
}
