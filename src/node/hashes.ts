// SHA-256 by OpenSSL, through node:crypto.
import { createHmac, hash } from 'node:crypto';
import type { Hashes } from '../ports/index.ts';

export class NodeHashes implements Hashes {
  plain(text: string): string {
    return hash('sha256', text);
  }

  md5(text: string): string {
    return hash('md5', text);
  }

  keyed(key: Uint8Array, text: string): string {
    return createHmac('sha256', key).update(text).digest('hex');
  }
}
