// The admin's credential on a node without a key or a log-in. The node writes a new secret into its data directory at each start, and a
// command that can read it signs the address and the port to which it has connected.
//
// The command never sends the secret, because any account can listen on loopback and name the real node's directory. Such a listener gets
// a signature of its own address, which the node refuses. If it has taken the node's own address while the node was down, it gets a
// signature by a secret that the next start replaces. So the node must write the secret only once it listens. The credential needs no
// time, and so works with any clock: nobody but the node receives one that is valid.
import { plainHost } from '../base/index.ts';
import type { Hashes, SocketAddress } from '../ports/index.ts';
import { Signer } from './cookies.ts';

export const localSecretName = 'admin-secret';
export const localSecretBytes = 32;
/** The response is the absolute path of the data directory. */
export const dataDirectoryPath = '/-/data-directory';
/** This prefix differs from the prefix of tokens, so that a node takes a command behind a proxy for an anonymous client. */
export const localCredentialPrefix = 'timbala-local:';

const textOf = ({ host, port }: SocketAddress): string => `${plainHost(host)} ${port}`;

export class LocalCredentials {
  readonly #signer: Signer;

  constructor(hashes: Hashes, secret: Uint8Array) {
    this.#signer = new Signer(hashes, () => [secret], 'credentials of local admins');
  }

  /** `server`: the other end of the connection that will carry the credential. */
  make(server: SocketAddress): string {
    return localCredentialPrefix + this.#signer.sign(textOf(server));
  }

  /** `credential` begins with the prefix. `server`: the node's end of the connection. */
  isValid(credential: string, server: SocketAddress): boolean {
    return this.#signer.verifies(textOf(server), credential.slice(localCredentialPrefix.length));
  }
}
