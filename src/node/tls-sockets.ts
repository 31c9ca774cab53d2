// TLS 1.3 between members, with the cluster's key or with certificates (docs/formats/peer.md#protection). This file is loaded only by
// a node that uses one of them.
import { constants, hkdfSync } from 'node:crypto';
import { createServer as createPlainServer, type Server, type Socket } from 'node:net';
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server as TlsServer,
  type TLSSocket,
} from 'node:tls';
import { errorMessage, secondMs, TimbalaError } from '../base/index.ts';
import type { NetworkAddress, PeerCertificates, StreamProtection } from '../ports/index.ts';
import { Authority, parseCertificates } from './certificates.ts';

export const handshakeMs = 5 * secondMs;
const minVersion = 'TLSv1.3';
/** Peers are reached by IP address. A certificate is checked later, when the peer has sent its name. */
const checkServerIdentity = (): undefined => undefined;

function serverWith(options: Parameters<typeof createServer>[0], onSocket: (socket: TLSSocket) => void): TlsServer {
  // With a ticket, a peer could resume its session after its key or its authority has been removed.
  const common = { secureOptions: constants.SSL_OP_NO_TICKET, handshakeTimeout: handshakeMs };
  // Node reports a handshake that takes too long, but leaves its socket open.
  return createServer({ ...options, ...common }, onSocket).on('tlsClientError', (_error, socket) => socket.destroy());
}

export class CertifiedSockets {
  readonly failureCode = 'PEER_TLS';
  readonly allowsPlain = false;
  authority!: Authority;
  #options!: { key: string; cert: string; ca: string; minVersion: typeof minVersion; secureOptions: number };
  #context!: SecureContext;
  readonly #servers = new Set<TlsServer>();

  /** Throws PEER_TLS. */
  set({ certificates }: StreamProtection): void {
    const { key, certificate: cert, authority: ca } = certificates as PeerCertificates;
    // Node would take an empty authority for all that browsers trust.
    const authorities = parseCertificates(ca, 'the peer CA certificate');
    const authority = new Authority(authorities, parseCertificates(cert, 'the peer certificate'));
    const options = { key, cert, ca, minVersion, secureOptions: constants.SSL_OP_NO_TICKET } as const;
    try {
      this.#context = createSecureContext(options);
    } catch (cause) {
      const message = `the certificate, key and CA do not match, or are not in PEM format: ${errorMessage(cause)}`;
      throw new TimbalaError('PEER_TLS', message, { cause });
    }
    this.authority = authority;
    this.#options = options;
    for (const server of this.#servers) server.setSecureContext(options);
  }

  connect({ host, port }: NetworkAddress): Socket {
    return connect({ secureContext: this.#context, host, port, checkServerIdentity });
  }

  createServer(onSocket: (socket: Socket) => void): Server {
    const server = serverWith({ ...this.#options, requestCert: true, rejectUnauthorized: true }, onSocket);
    this.#servers.add(server);
    return server.on('close', () => this.#servers.delete(server));
  }
}

const derived = (key: Uint8Array, purpose: string, bytesCount: number): Buffer =>
  Buffer.from(hkdfSync('sha256', key, '', `timbala ${purpose}`, bytesCount));

/** OpenSSL ties a key from a callback to SHA-256. */
const keyOptions = { minVersion, ciphers: 'TLS_AES_128_GCM_SHA256' } as const;

/** A frame begins with its length in 32 bits, which is at most 4 KiB at first. So its third byte is 0, unlike that of a TLS record. */
const isHandshake = ([type, , version = 1]: Buffer): boolean => type === 22 && version > 0;

export class KeyedSockets {
  readonly failureCode = 'PEER_KEY';
  allowsPlain = false;
  /** By their identities, which the handshake shows in the clear. */
  #keys = new Map<string, Buffer>();
  /** The identity that each open socket has used. */
  readonly #identities = new Map<Socket, string>();
  /** Without the empty list, a server could show any publicly trusted certificate in the place of the key. */
  readonly #context = createSecureContext({ ...keyOptions, ca: [] });

  set({ keys, allowsPlain = false }: StreamProtection): void {
    this.allowsPlain = allowsPlain;
    this.#keys = new Map(keys.map((key) => [derived(key, 'key id', 8).toString('hex'), derived(key, 'peers', 32)]));
    for (const [socket, identity] of this.#identities) if (!this.#keys.has(identity)) socket.destroy();
  }

  #keyFor(socket: Socket, identity: string): Buffer | null {
    const key = this.#keys.get(identity);
    if (!key) return null;
    if (!this.#identities.has(socket)) socket.once('close', () => this.#identities.delete(socket));
    this.#identities.set(socket, identity);
    return key;
  }

  connect({ host, port }: NetworkAddress): Socket {
    const pskCallback = () => {
      const [identity = ''] = this.#keys.keys();
      const psk = this.#keyFor(socket, identity);
      return psk && { identity, psk };
    };
    const socket: Socket = connect({ secureContext: this.#context, host, port, pskCallback, checkServerIdentity });
    return socket;
  }

  createServer(onSocket: (socket: Socket) => void): Server {
    // It has no certificate, so a handshake without a known key fails.
    const keyed = serverWith(
      { ...keyOptions, pskCallback: (socket, identity) => this.#keyFor(socket, identity) },
      onSocket,
    );
    if (!this.allowsPlain) return keyed;
    return createPlainServer((socket) => {
      const end = (): void => void socket.destroy();
      socket.setTimeout(handshakeMs, end).on('error', end);
      socket.once('data', (first: Buffer) => {
        socket.setTimeout(0).pause().unshift(first);
        if (isHandshake(first)) return void keyed.emit('connection', socket);
        onSocket(socket);
        socket.resume();
      });
    });
  }
}
