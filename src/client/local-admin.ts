// How a command without another credential becomes an admin of a node on its own machine: by the secret in that node's data directory.
// src/access/local-credential.ts argues why this is safe.
import { dataDirectoryPath, LocalCredentials, localSecretBytes, localSecretName } from '../access/index.ts';
import { isLoopback } from '../base/index.ts';
import { NodeHashes, type OutgoingRequest, readSecretFile, requestHttp } from '../node/index.ts';
import type { SocketAddress } from '../ports/index.ts';

export class LocalAdmin {
  /** True if the node has local admins, but this account can't read their secret. */
  isShutOut = false;
  readonly #url: string;
  readonly #tls: OutgoingRequest['tls'];
  /** Empty if the node has no local admins. Undefined until it has told. */
  #directory: string | undefined;

  constructor(url: string, tls: OutgoingRequest['tls']) {
    this.#url = url;
    this.#tls = tls;
  }

  /** The value of the header for a connection to this server. The file is read each time, because the node may restart meanwhile. */
  async authorization(server: SocketAddress, signal: AbortSignal | undefined): Promise<string | undefined> {
    if (!isLoopback(server.host)) return undefined;
    this.#directory ??= await this.#askForDirectory(signal);
    if (!this.#directory) return undefined;
    const secret = readSecretFile(`${this.#directory}/${localSecretName}`, localSecretBytes);
    this.isShutOut = secret === undefined;
    return secret && `Bearer ${new LocalCredentials(new NodeHashes(), secret).make(server)}`;
  }

  async #askForDirectory(signal: AbortSignal | undefined): Promise<string | undefined> {
    const response = await requestHttp(this.#url + dataDirectoryPath, { tls: this.#tls, ...(signal && { signal }) });
    const text = await response.text();
    // A proxy may fail while the node restarts.
    if (response.status >= 500) return undefined;
    return response.status === 200 && !text.includes('\0') ? text : '';
  }
}
