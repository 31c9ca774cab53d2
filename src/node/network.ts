// The real network: UDP with node:dgram, TCP with node:net, and TLS by tls-sockets.ts. Open sockets keep the process alive.
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { connect, createServer, isIP, isIPv6, type Server, type Socket as TcpSocket } from 'node:net';
import { once } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { discard, errorMessage, plainHost, reportIfBug, TimbalaError } from '../base/index.ts';
import type {
  DatagramHandlers,
  DatagramSocket,
  Network,
  NetworkAddress,
  NetworkStream,
  StreamHandlers,
  StreamListener,
  StreamProtection,
} from '../ports/index.ts';
import type { Authority } from './certificates.ts';
import { networkReason } from './outgoing/failures.ts';

/** Bursts of gossip exceed the default of the kernel, which is 212 KB on Linux. */
const receiveBufferBytes = 2 * 1024 * 1024;

/**
 * How long a closed stream may take to send its remaining bytes. The socket of a peer that does not read is closed
 * after this time.
 */
export const lingerMs = 5_000;
/** Limit of accepted connections for one listener, with those whose TLS handshake has not ended. */
const acceptedMax = 2_048;

/** Creates sockets with node:net or node:tls. */
interface Sockets {
  /** Undefined without certificates. */
  readonly authority?: Authority;
  /** The code of a failed handshake. */
  readonly failureCode?: 'PEER_TLS' | 'PEER_KEY';
  /** After a failed handshake, a plain socket is tried. */
  readonly allowsPlain?: boolean;
  set?(protection: StreamProtection): void;
  connect(to: NetworkAddress): TcpSocket;
  createServer(onSocket: (socket: TcpSocket) => void): Server;
}

const plainSockets: Sockets = {
  connect: ({ host, port }) => connect({ host, port }),
  createServer: (onSocket) => createServer(onSocket),
};

function bindFailed(what: string, { host, port }: NetworkAddress, cause: unknown): TimbalaError {
  const message = `${what} ${host}:${port}: ${errorMessage(cause)}; choose another address`;
  return new TimbalaError('NETWORK_BIND_FAILED', message, { cause });
}

function streamFailure(
  cause: NodeJS.ErrnoException,
  socket: TcpSocket,
  { failureCode = 'PEER_TLS' }: Sockets,
): TimbalaError {
  const { code = '', message } = cause;
  if (message.includes('wrong version number')) return new TimbalaError(failureCode, 'it uses no TLS', { cause });
  if (code.startsWith('ERR_SSL_') || code === 'EPROTO' || (socket as TLSSocket).authorizationError)
    return new TimbalaError(
      failureCode,
      failureCode === 'PEER_KEY' ? 'it does not have the key of this node' : networkReason(cause),
      { cause },
    );
  if (code === 'ECONNREFUSED') return new TimbalaError('NETWORK_REFUSED', message, { cause });
  return new TimbalaError(['ECONNRESET', 'EPIPE'].includes(code) ? 'NETWORK_RESET' : 'NETWORK_FAILED', message, {
    cause,
  });
}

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
  #socket: TcpSocket;
  readonly #sockets: Sockets;
  /** Bytes that were written while it is not known whether the stream will be plain. */
  #held: Uint8Array[] | undefined;
  #isClosed = false;
  #unsentWrites = 0;
  readonly #onWritten = (): void => {
    this.#unsentWrites--;
  };

  constructor(socket: TcpSocket, sockets: Sockets) {
    this.#socket = socket;
    this.#sockets = sockets;
  }

  /** Attaches when the handshake has succeeded. If it fails, the stream continues on a plain socket. */
  attachOrFallBack(handlers: StreamHandlers, to: NetworkAddress): void {
    const secured = this.#socket;
    const held = (this.#held = []);
    const continueOn = (socket: TcpSocket): void => {
      this.#socket = socket;
      this.#held = undefined;
      this.attach(handlers);
      for (const bytes of held) this.write(bytes);
    };
    const fallBack = (): void => {
      if (this.#held && !this.#isClosed) continueOn(plainSockets.connect(to));
    };
    secured.once('secureConnect', () => continueOn(secured));
    secured.on('error', fallBack);
  }

  /** Separate from the constructor, because the handlers of an accepted stream are not known before. */
  attach(handlers: StreamHandlers): void {
    let failure: Error | undefined;
    this.#socket.setNoDelay(true);
    this.#socket.on('data', (bytes: Buffer) => {
      if (!this.#isClosed) handlers.onBytes(bytes);
    });
    this.#socket.on('error', (error) => {
      failure = streamFailure(error, this.#socket, this.#sockets);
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
    if (this.#held) return void this.#held.push(bytes);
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
    if (this.#socket.connecting || this.#held) this.#socket.destroy();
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
    return this.#sockets.authority?.faultOf((this.#socket as TLSSocket).getPeerX509Certificate(), host);
  }

  abort(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }
}

export class NodeNetwork implements Network {
  #sockets = plainSockets;

  /** Datagrams are not protected. */
  async protect(protection: StreamProtection): Promise<void> {
    let sockets = this.#sockets;
    if (sockets === plainSockets && (protection.certificates || protection.keys.length > 0)) {
      const { CertifiedSockets, KeyedSockets } = await import('./tls-sockets.ts');
      sockets = protection.certificates ? new CertifiedSockets() : new KeyedSockets();
    }
    sockets.set?.(protection);
    this.#sockets = sockets;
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
      const stream = new TcpStream(socket, this.#sockets);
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
    const stream = new TcpStream(this.#sockets.connect(to), this.#sockets);
    if (this.#sockets.allowsPlain) stream.attachOrFallBack(handlers, to);
    else stream.attach(handlers);
    return stream;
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
