// The real network: UDP with node:dgram, TCP with node:net, and TLS with node:tls. Open sockets keep the process alive.
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { connect, createServer, isIP, isIPv6, type Server, type Socket as TcpSocket } from 'node:net';
import { once } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { discard, errorMessage, reportIfBug, TimbalaError } from '../base/index.ts';
import type {
  DatagramHandlers,
  DatagramSocket,
  Network,
  NetworkAddress,
  NetworkStream,
  StreamHandlers,
  StreamListener,
} from '../ports/index.ts';
import { Authority, parseCertificates } from './certificates.ts';

/** Bursts of gossip exceed the default of the kernel, which is 212 KB on Linux. */
const receiveBufferBytes = 2 * 1024 * 1024;

/**
 * How long a closed stream may take to send its remaining bytes. The socket of a peer that does not read is closed
 * after this time.
 */
export const lingerMs = 5_000;
/** Limit of accepted connections for one listener, with those whose TLS handshake has not ended. */
const acceptedMax = 2_048;
/** Time limit for a TLS handshake. */
export const handshakeMs = 5_000;

/** PEM texts. Both sides of a stream need a certificate of the authority; `certificateFault` checks the host in it. */
export interface StreamSecurity {
  readonly key: string;
  readonly certificate: string;
  readonly authority: string;
}

/** Creates sockets with node:net or node:tls. */
interface Sockets {
  /** Undefined without TLS. */
  readonly authority?: Authority;
  connect(to: NetworkAddress): TcpSocket;
  createServer(onSocket: (socket: TcpSocket) => void): Server;
}

const plainSockets: Sockets = {
  connect: ({ host, port }) => connect({ host, port }),
  createServer: (onSocket) => createServer(onSocket),
};

async function securedSockets({ key, certificate: cert, authority: ca }: StreamSecurity): Promise<Sockets> {
  // Node would take an empty authority for all that browsers trust.
  const authorities = parseCertificates(ca, 'the peer CA certificate');
  const authority = new Authority(authorities, parseCertificates(cert, 'the peer certificate'));
  // Loaded only if it is used: most nodes run without TLS.
  const tls = await import('node:tls');
  const common = { key, cert, ca, minVersion: 'TLSv1.3' } as const;
  try {
    tls.createSecureContext(common);
  } catch (cause) {
    const message = `the certificate, key and CA do not match, or are not in PEM format: ${errorMessage(cause)}`;
    throw new TimbalaError('PEER_TLS', message, { cause });
  }
  return {
    authority,
    // Peers are reached by IP address. Their certificate is checked later, when the peer has sent its name.
    connect: ({ host, port }) => tls.connect({ ...common, host, port, checkServerIdentity: () => undefined }),
    createServer: (onSocket) => {
      const mutual = { requestCert: true, rejectUnauthorized: true, handshakeTimeout: handshakeMs };
      const server = tls.createServer({ ...common, ...mutual }, onSocket);
      // Node reports a handshake that takes too long, but leaves its socket open.
      return server.on('tlsClientError', (_error, socket) => socket.destroy());
    },
  };
}

function bindFailed(what: string, { host, port }: NetworkAddress, cause: unknown): TimbalaError {
  const message = `${what} ${host}:${port}: ${errorMessage(cause)}; choose another address`;
  return new TimbalaError('NETWORK_BIND_FAILED', message, { cause });
}

function streamFailure(cause: NodeJS.ErrnoException & { reason?: string }, socket: TcpSocket): TimbalaError {
  const { code = '', message, reason = message } = cause;
  if (message.includes('wrong version number')) return new TimbalaError('PEER_TLS', 'it uses no TLS', { cause });
  if (code.startsWith('ERR_SSL_') || code === 'EPROTO' || (socket as TLSSocket).authorizationError)
    return new TimbalaError('PEER_TLS', reason, { cause });
  if (code === 'ECONNREFUSED') return new TimbalaError('NETWORK_REFUSED', message, { cause });
  return new TimbalaError(['ECONNRESET', 'EPIPE'].includes(code) ? 'NETWORK_RESET' : 'NETWORK_FAILED', message, {
    cause,
  });
}

/** A socket for both families returns IPv4 addresses as ::ffff:a.b.c.d. Peers use the form a.b.c.d. */
const plainHost = (host: string): string => (host.startsWith('::ffff:') ? host.slice(7) : host);

class UdpDatagrams implements DatagramSocket {
  readonly #socket: UdpSocket;
  readonly address: NetworkAddress;

  constructor(socket: UdpSocket) {
    this.#socket = socket;
    const { address, port } = socket.address();
    this.address = { host: address, port };
  }

  send(to: NetworkAddress, bytes: Uint8Array): void {
    // The callback ignores errors (no route, no buffers), because datagrams may be lost anyway.
    this.#socket.send(bytes, to.port, to.host, () => {});
  }

  close(): void {
    this.#socket.close();
  }
}

class TcpStream implements NetworkStream {
  readonly #socket: TcpSocket;
  /** Undefined without TLS. */
  readonly #authority: Authority | undefined;
  #isClosed = false;
  #unsentWrites = 0;
  readonly #onWritten = (): void => {
    this.#unsentWrites--;
  };

  constructor(socket: TcpSocket, authority: Authority | undefined) {
    this.#socket = socket;
    this.#authority = authority;
    socket.setNoDelay(true);
  }

  /** Separate from the constructor, because the handlers of an accepted stream are not known before. */
  attach(handlers: StreamHandlers): void {
    let failure: Error | undefined;
    this.#socket.on('data', (bytes: Buffer) => {
      if (!this.#isClosed) handlers.onBytes(bytes);
    });
    this.#socket.on('error', (error) => {
      failure = streamFailure(error, this.#socket);
    });
    const end = (): void => {
      if (this.#isClosed) return;
      this.#isClosed = true;
      this.#endSoon();
      handlers.onEnd(failure);
    };
    this.#socket.on('end', end);
    this.#socket.on('close', end);
  }

  write(bytes: Uint8Array): void {
    this.#send(bytes, this.#onWritten);
  }

  give(bytes: Uint8Array<ArrayBuffer>): void {
    this.#send(bytes, () => {
      this.#onWritten();
      discard(bytes);
    });
  }

  #send(bytes: Uint8Array, onWritten: () => void): void {
    if (this.#isClosed) return;
    // Combines all writes of one turn of the event loop into one system call, which is most of the cost of small
    // messages.
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    this.#unsentWrites++;
    this.#socket.write(bytes, onWritten);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#socket.connecting) this.#socket.destroy();
    else this.#endSoon();
  }

  /** Sends the remaining bytes, but only within `lingerMs`. */
  #endSoon(): void {
    this.#socket.destroySoon();
    if (this.#socket.destroyed) return;
    const timer = setTimeout(() => this.#socket.destroy(), lingerMs);
    timer.unref();
    this.#socket.once('close', () => clearTimeout(timer));
  }

  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  get unsentWrites(): number {
    return this.#unsentWrites;
  }

  certificateFault(host: string): string | undefined {
    return this.#authority?.faultOf((this.#socket as TLSSocket).getPeerX509Certificate(), host);
  }

  abort(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }
}

export class NodeNetwork implements Network {
  readonly #sockets: Sockets;

  constructor(sockets = plainSockets) {
    this.#sockets = sockets;
  }

  /** With mutual TLS on every stream. Datagrams are not encrypted. Throws PEER_TLS. */
  static async secured(security: StreamSecurity): Promise<NodeNetwork> {
    return new NodeNetwork(await securedSockets(security));
  }

  async bindDatagrams(address: NetworkAddress, handlers: DatagramHandlers): Promise<DatagramSocket> {
    const type = isIPv6(address.host) ? 'udp6' : 'udp4';
    const socket = createSocket({ type, recvBufferSize: receiveBufferBytes });
    socket.on('message', (bytes, from) => {
      handlers.onDatagram(bytes, { host: plainHost(from.address), port: from.port });
    });
    try {
      socket.bind(address.port, address.host);
      await once(socket, 'listening');
    } catch (cause) {
      throw bindFailed('UDP', address, cause);
    }
    // Errors of an earlier datagram, such as a closed port, count as a lost datagram.
    socket.on('error', () => {});
    return new UdpDatagrams(socket);
  }

  async listen(
    address: NetworkAddress,
    onStream: (stream: NetworkStream, from: NetworkAddress) => StreamHandlers,
  ): Promise<StreamListener> {
    const server = this.#sockets.createServer((socket) => {
      const stream = new TcpStream(socket, this.#sockets.authority);
      const from = { host: plainHost(socket.remoteAddress ?? ''), port: socket.remotePort ?? 0 };
      stream.attach(onStream(stream, from));
    });
    server.maxConnections = acceptedMax;
    try {
      server.listen(address.port, address.host);
      await once(server, 'listening');
    } catch (cause) {
      throw bindFailed('TCP', address, cause);
    }
    server.on('error', () => {}); // accepting a connection failed, for example without free descriptors; the next one may succeed
    const bound = server.address();
    const port = typeof bound === 'object' && bound ? bound.port : address.port;
    return { address: { host: address.host, port }, close: () => void server.close() };
  }

  connect(to: NetworkAddress, handlers: StreamHandlers): NetworkStream {
    const stream = new TcpStream(this.#sockets.connect(to), this.#sockets.authority);
    stream.attach(handlers);
    return stream;
  }

  isCertifiedFor(host: string): boolean {
    return this.#sockets.authority?.isOwnFor(host) ?? true;
  }

  async resolve(host: string): Promise<string[]> {
    if (isIP(host)) return [host];
    try {
      return await (await import('./outgoing/names.ts')).addressesOf(host);
    } catch (cause) {
      reportIfBug(cause);
      throw new TimbalaError('NETWORK_NAME_UNKNOWN', `${host}: ${errorMessage(cause)}`, { cause });
    }
  }
}
