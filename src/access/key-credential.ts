// The admin's credential that a command derives from the key: the time, and a signature of it. The key itself never travels, and an
// overheard credential expires soon.
import { minuteMs } from '../base/index.ts';
import type { Hashes } from '../ports/index.ts';
import { Signer, type SigningKeys } from './cookies.ts';

/** It differs from the prefix of tokens, so that a node without a key takes the command for an anonymous client. */
export const keyCredentialPrefix = 'timbala-key:';
/** In both directions, because either clock may be wrong. */
const validMs = 5 * minuteMs;

export class KeyCredentials {
  readonly #signer: Signer;

  constructor(hashes: Hashes, keys: SigningKeys) {
    this.#signer = new Signer(hashes, keys, 'credentials of admins');
  }

  make(nowMs: number): string {
    const time = `${Math.floor(nowMs)}`;
    return `${keyCredentialPrefix}${time}:${this.#signer.sign(time)}`;
  }

  /** `credential` begins with the prefix. */
  isValid(credential: string, nowMs: number): boolean {
    const [, time = '', signature = ''] = credential.split(':');
    return Math.abs(nowMs - Number(time)) <= validMs && this.#signer.verifies(time, signature);
  }
}
