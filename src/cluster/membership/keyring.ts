// The keys of an encrypted cluster. A node encrypts with the first key, and decrypts with all of them. Operators replace a key without an
// outage in three steps, each on every node before the next one:
// 1. Add the new key after the old one.
// 2. Put the new key first.
// 3. Remove the old key.
import { TimbalaError } from '../../base/index.ts';
import type { AesGcm, Random } from '../../ports/index.ts';

const nonceBytes = 12;
const tagBytes = 16;
const blockBytes = 16;
/** Bytes that `seal` adds to a message: version, nonce and tag. */
export const sealBytes = 1 + nonceBytes + tagBytes;

function requireKey({ length }: Uint8Array): void {
  if (![16, 24, 32].includes(length)) {
    throw new TimbalaError('GOSSIP_KEY', `the key has ${length} bytes; a key needs 16, 24 or 32`);
  }
}

export class Keyring {
  /** While a running cluster gets its key, a node also accepts plain messages, and sends its own in both forms. */
  readonly allowsPlain: boolean;
  readonly #cipher: AesGcm;
  readonly #random: Random;
  #keys: readonly Uint8Array[];

  /** Keys have 16, 24 or 32 bytes. The first one encrypts. Throws GOSSIP_KEY. */
  constructor(cipher: AesGcm, random: Random, keys: readonly Uint8Array[], allowsPlain = false) {
    this.allowsPlain = allowsPlain;
    this.#cipher = cipher;
    this.#random = random;
    this.#keys = [];
    this.replace(keys);
  }

  /** Replaces all keys. If one is not valid, throws GOSSIP_KEY and keeps the old keys. */
  replace(keys: readonly Uint8Array[]): void {
    if (keys.length === 0) throw new TimbalaError('GOSSIP_KEY', 'there is no key, so nothing would be encrypted');
    for (const key of keys) requireKey(key);
    this.#keys = keys.map((key) => key.slice());
  }

  /** Encrypts into a new buffer: version 1, nonce, ciphertext, tag. */
  seal(plain: Uint8Array, additional: Uint8Array): Uint8Array<ArrayBuffer> {
    const key = this.#keys[0] ?? new Uint8Array();
    const sealed = new Uint8Array(sealBytes + plain.length);
    sealed[0] = 1;
    const nonce = sealed.subarray(1, 1 + nonceBytes);
    this.#random.fill(nonce);
    sealed.set(this.#cipher.seal(key, nonce, plain, additional), 1 + nonceBytes);
    return sealed;
  }

  /** Decrypts a message of version 0 (padded) or 1 into a new buffer. Throws GOSSIP_DECRYPT. */
  open(sealed: Uint8Array, additional: Uint8Array): Uint8Array {
    const version = sealed[0];
    if (version === undefined || version > 1 || sealed.length < sealBytes) {
      throw new TimbalaError('GOSSIP_DECRYPT', 'the message is not encrypted, or damaged; it was dropped');
    }
    const nonce = sealed.subarray(1, 1 + nonceBytes);
    const body = sealed.subarray(1 + nonceBytes);
    for (const key of this.#keys) {
      const plain = this.#cipher.open(key, nonce, body, additional);
      if (plain) return version === 0 ? withoutPadding(plain) : plain;
    }
    throw new TimbalaError(
      'GOSSIP_DECRYPT',
      'no key of this node decrypts the message; it was dropped. Compare the key files of all nodes',
    );
  }
}

/** Removes PKCS #7 padding. The last byte is the number of padding bytes. */
function withoutPadding(plain: Uint8Array): Uint8Array {
  const count = plain.at(-1) ?? 0;
  if (count === 0 || count > blockBytes || count > plain.length) {
    throw new TimbalaError('GOSSIP_DECRYPT', 'damaged padding; the message was dropped');
  }
  return plain.subarray(0, plain.length - count);
}
