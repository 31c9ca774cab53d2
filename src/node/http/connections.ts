// What HTTP/1.1 and HTTP/2 share on the one port: the time limits, what a socket tells of its client, and the choice between the two.
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { minuteMs, plainHost, secondMs } from '../../base/index.ts';

export const timeLimits = {
  /** For a new connection to begin a request. */
  headersMs: 30 * secondMs,
  /** For a complete request. Enough for the largest body on a slow connection. */
  requestMs: 5 * minuteMs,
  /**
   * Longer than the 10 minutes for which load balancers keep idle connections. If the server closed them first, this could coincide with
   * the next request, which would then fail.
   */
  keepAliveMs: 11 * minuteMs,
} as const;

export const clientAddressOf = (socket: Socket): string => plainHost(socket.remoteAddress ?? '');

export const hasVerifiedCertificate = (socket: Socket): boolean => (socket as Partial<TLSSocket>).authorized === true;

type Accept = (socket: Socket) => void;

/**
 * Gives the connections that speak HTTP/2 to `acceptHttp2`, and all others to the server as before, so that no request pays for the
 * choice. The server must have no listeners but Node's own yet.
 */
export function divertHttp2(server: Server, isSecure: boolean, acceptHttp2: Accept): void {
  const event = isSecure ? 'secureConnection' : 'connection';
  const [usual] = server.listeners(event) as [Accept];
  const acceptHttp1: Accept = usual.bind(server);
  server.off(event, usual).on(event, (socket: Socket) => {
    // The check of its certificate has refused it.
    if (socket.destroyed) return;
    if (!isSecure) return chooseByPreface(socket, acceptHttp1, acceptHttp2);
    if ((socket as TLSSocket).alpnProtocol === 'h2') acceptHttp2(socket);
    else acceptHttp1(socket);
  });
}

/** HTTP/2 begins with a method that no request of HTTP/1.1 has (RFC 9113, 3.4). */
const preface = 'PRI';

function chooseByPreface(socket: Socket, acceptHttp1: Accept, acceptHttp2: Accept): void {
  let received: Buffer | undefined;
  const drop = (): void => void socket.destroy();
  const silence = setTimeout(drop, timeLimits.headersMs);
  const forget = (): void => clearTimeout(silence);
  const look = (chunk: Buffer): void => {
    received = received ? Buffer.concat([received, chunk]) : chunk;
    const start = received.toString('latin1', 0, preface.length);
    if (start !== preface && preface.startsWith(start)) return;
    forget();
    socket.off('data', look).off('end', drop).off('error', drop).off('close', forget);
    if (start === preface) {
      socket.pause().unshift(received);
      return acceptHttp2(socket);
    }
    // The native parser takes over the socket. It must get these bytes at once, or the next ones could overtake them.
    acceptHttp1(socket);
    socket.emit('data', received);
  };
  socket.on('data', look).on('end', drop).on('error', drop).on('close', forget);
}
