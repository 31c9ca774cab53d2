// Gives the peer port its keys and certificates, and follows their changes while the node runs. The certificates are read again like the
// web configuration file. Open connections keep the ones with which they began.
import { TimbalaError } from '../../base/index.ts';
import type {
  Certificates,
  Clock,
  Log,
  Network,
  OperatorFiles,
  OwnCertificates,
  PeerCertificates,
} from '../../ports/index.ts';
import type { ClusterConfig } from '../common/config.ts';
import { openWatchedFile, type WatchedFile } from '../common/watched-file.ts';

export interface PeerProtectionPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly network: Network;
  readonly files: OperatorFiles;
  readonly certificates: Certificates;
}

interface ReadCertificates {
  readonly texts: PeerCertificates;
  readonly own: OwnCertificates;
}

export class PeerProtection {
  readonly #ports: PeerProtectionPorts;
  readonly #allowsPlain: boolean;
  readonly #file: WatchedFile<ReadCertificates> | undefined;
  #keys: readonly Uint8Array[] = [];
  #inUse: ReadCertificates | undefined;

  /** `host`: the one in this node's name. Throws PEER_TLS. */
  static async open(
    { peerTls: paths, allowsPlainPeers }: Pick<ClusterConfig, 'peerTls' | 'allowsPlainPeers'>,
    keys: readonly Uint8Array[],
    host: string,
    ports: PeerProtectionPorts,
  ): Promise<PeerProtection> {
    const file = paths && (await openCertificates(paths, ports));
    const protection = new PeerProtection(ports, allowsPlainPeers, file);
    await protection.#apply(keys, file?.config);
    file?.watch(async (read) => {
      if (protection.certificates?.isFor(host) && !read.own.isFor(host))
        throw new TimbalaError('PEER_TLS', `--peer-tls-cert is not for ${host}, so other members would refuse it`);
      await protection.#apply(protection.#keys, read);
      ports.log.info('peer-certificates-read', { validUntil: new Date(read.own.validity.toMs).toISOString() });
    });
    return protection;
  }

  private constructor(
    ports: PeerProtectionPorts,
    allowsPlain: boolean,
    file: WatchedFile<ReadCertificates> | undefined,
  ) {
    this.#ports = ports;
    this.#allowsPlain = allowsPlain;
    this.#file = file;
  }

  async #apply(keys: readonly Uint8Array[], read: ReadCertificates | undefined): Promise<void> {
    const { network, log } = this.#ports;
    await network.protect({ keys, certificates: read?.texts, allowsPlain: this.#allowsPlain });
    if (read !== this.#inUse)
      for (const reason of read?.own.doubts ?? []) log.warn('peer-certificate-doubtful', { reason });
    this.#keys = keys;
    this.#inUse = read;
  }

  /** The one with which this node connects. Undefined without --key-file. */
  get key(): Uint8Array | undefined {
    return this.#keys[0];
  }

  /** Those in use. */
  get certificates(): OwnCertificates | undefined {
    return this.#inUse?.own;
  }

  /** Whether the files have other certificates, which can't be used. */
  get hasRefusedFiles(): boolean {
    return this.#file?.mistake !== undefined;
  }

  setKeys(keys: readonly Uint8Array[]): Promise<void> {
    return this.#apply(keys, this.#inUse);
  }

  /** Rejects with PEER_TLS, and then keeps the certificates. */
  async reload(): Promise<void> {
    await this.#file?.reload();
  }

  close(): void {
    this.#file?.close();
  }
}

function openCertificates(paths: PeerCertificates, ports: PeerProtectionPorts): Promise<WatchedFile<ReadCertificates>> {
  const { clock, log, files, certificates } = ports;
  const parse = async ({ readText }: OperatorFiles): Promise<ReadCertificates> => {
    const texts = {
      certificate: await readText(paths.certificate, 'PEER_TLS'),
      key: await readText(paths.key, 'PEER_TLS'),
      authority: await readText(paths.authority, 'PEER_TLS'),
    };
    return { texts, own: certificates.checkOwn(texts, paths) };
  };
  const onMistake = (fields: { readonly reason: string }): void => log.error('peer-certificates-not-read', fields);
  return openWatchedFile({ clock, files, parse, onMistake, isLasting: () => true });
}
