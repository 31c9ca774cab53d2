// HTTP/2, for gRPC only. Each call of the one gRPC route becomes an ordinary request to its handler, so it passes the same checks of
// access, size and memory as any other. A library would bring a dispatcher and a body reader of its own, and a second way around them.
//
// One connection can begin many calls, and cancel them without waiting. So calls count for all connections together, until their
// handlers have ended. At each limit the slowest one gives way, because otherwise a few silent clients could lock all others out.
import {
  constants,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import { errorMessage, kib, mib, reportIfBug, secondMs } from '../../base/index.ts';
import type { BodyReservation, HttpAnswer, HttpHandler, HttpRequest, Log } from '../../ports/index.ts';
import { grpcBodyBytes, grpcCodes, grpcFailure, grpcType } from '../../wire/grpc.ts';
import { clientAddressOf, hasVerifiedCertificate, timeLimits } from './connections.ts';
import { RequestBody } from './request-body.ts';

/** docs/api.md states these. */
export const grpcLimits = {
  connectionsCount: 2000,
  callsCount: 500,
  callsOfConnectionCount: 100,
  /** As much as gRPC's own servers take. */
  headersBytes: 16 * kib,
} as const;

/** What a client may send of a call before the handler reads it. With the default of 64 KiB, a large batch from afar would time out. */
const callWindowBytes = 256 * kib;
const connectionWindowBytes = mib;
/** A client gets this long to read the last frames, because a reset of its call or connection may discard them. */
const lingerMs = 2 * secondMs;

/** An upload that has taken so long may have to give way. */
const slowMs = secondMs;

const sessionOptions = {
  settings: {
    maxConcurrentStreams: grpcLimits.callsOfConnectionCount,
    maxHeaderListSize: grpcLimits.headersBytes,
    initialWindowSize: callWindowBytes,
  },
  // In megabytes: headers that are being read, and responses that the client does not read.
  maxSessionMemory: 2,
  // A connection ends after 1,000 cancelled calls. It may cancel 33 more each second.
  streamResetBurst: 1000,
  streamResetRate: 33,
};

class GrpcRequest implements HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly parameters = {};
  readonly queryText = '';
  readonly contentLength = undefined;
  readonly clientAddress: string;
  readonly hasVerifiedCertificate: boolean;
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, socket: Socket) {
    this.method = headers[':method'] ?? '';
    this.path = headers[':path'] ?? '';
    this.clientAddress = clientAddressOf(socket);
    this.hasVerifiedCertificate = hasVerifiedCertificate(socket);
    this.#stream = stream;
    this.#headers = headers;
  }

  header(name: string): string | undefined {
    return (name === 'host' ? (this.#headers[':authority'] ?? this.#headers.host) : this.#headers[name])?.toString();
  }

  onDisconnect(callback: () => void): void {
    this.#stream.once('aborted', callback);
  }

  readBody<Buffer extends Uint8Array>(
    bytesMax: number,
    allocate: (bytes: number) => Buffer,
    reservation?: BodyReservation,
  ): Promise<Buffer> {
    return new RequestBody(this.#stream, undefined, grpcBodyBytes).read(bytesMax, allocate, reservation);
  }
}

const failure = (code: number, text: string): HttpAnswer => ({ status: 200, headers: grpcFailure(code, text) });

export interface GrpcRoute {
  readonly path: string;
  readonly handler: HttpHandler;
}

export class GrpcServer {
  readonly #route: GrpcRoute;
  readonly #log: Log;
  /** The one whose last call is the oldest is first. */
  readonly #sessions = new Set<ServerHttp2Session>();
  /** The calls whose handlers are running, the oldest first, with the monotonic time at which each began. */
  readonly #calls = new Map<ServerHttp2Stream, number>();
  #isClosing = false;

  constructor(route: GrpcRoute, log: Log) {
    this.#route = route;
    this.#log = log;
  }

  /** `socket` has not been read, or has got its bytes back. */
  accept(socket: Socket): void {
    // Otherwise the socket would outlive a client that has left.
    socket.allowHalfOpen = false;
    const session = performServerHandshake(socket, sessionOptions);
    session.setLocalWindowSize(connectionWindowBytes);
    const destroySoon = (): void => void setTimeout(() => socket.destroy(), lingerMs).unref();
    const end = (): void => {
      session.destroy();
      destroySoon();
    };
    // Pings do not count, so that they can't keep a connection without calls.
    let idle = setTimeout(end, timeLimits.headersMs).unref();
    socket.once('finish', destroySoon).once('close', () => {
      clearTimeout(idle);
      this.#sessions.delete(session);
    });
    // The client has broken the protocol, and got a GOAWAY that says how.
    session.on('error', destroySoon).on('stream', (stream, headers) => {
      clearTimeout(idle);
      idle = setTimeout(end, timeLimits.keepAliveMs).unref();
      if (this.#sessions.delete(session)) this.#sessions.add(session);
      void this.#serve(stream, new GrpcRequest(stream, headers, socket));
    });
    this.#sessions.add(session);
    if (this.#isClosing) this.#dismiss(session);
    else if (this.#sessions.size > grpcLimits.connectionsCount) this.#dismiss(this.#sessions.values().next().value);
  }

  /** The calls that have begun may finish. */
  close(): void {
    this.#isClosing = true;
    for (const session of this.#sessions) this.#dismiss(session);
  }

  /** Sends GOAWAY, after which a client makes its next call on a new connection. */
  #dismiss(session: ServerHttp2Session | undefined): void {
    if (session && this.#sessions.delete(session)) session.close();
  }

  async #serve(stream: ServerHttp2Stream, request: GrpcRequest): Promise<void> {
    // A stream that fails also closes, which its reader notices.
    stream.on('error', () => {});
    if (!this.#makeRoom()) return refuse(stream);
    const late = setTimeout(() => stream.destroy(), timeLimits.requestMs).unref();
    stream.once('close', () => clearTimeout(late));
    const { session } = stream;
    try {
      const { headers, ...answer } = this.#refusal(request) ?? (await this.#call(stream, request));
      const { connection, ...others } = headers;
      respond(stream, { ...answer, headers: others });
      if (connection === 'close') this.#dismiss(session as ServerHttp2Session | undefined);
    } catch (error) {
      reportIfBug(error);
      this.#log.error('http-handler-failed', { path: request.path, error });
      respond(stream, failure(grpcCodes.internal, errorMessage(error)));
    }
  }

  #refusal(request: GrpcRequest): HttpAnswer | undefined {
    if (!request.header('content-type')?.startsWith(grpcType))
      return {
        status: 505,
        headers: { 'content-type': 'text/plain' },
        body: 'only gRPC may use HTTP/2; use HTTP/1.1\n',
      };
    if (request.path !== this.#route.path)
      return failure(grpcCodes.unimplemented, 'this server stores only metrics; send traces and logs elsewhere');
    return undefined;
  }

  /** Whether another call may begin. At the limit, it takes the place of the oldest slow upload. */
  #makeRoom(): boolean {
    if (this.#calls.size < grpcLimits.callsCount) return true;
    const slowSinceMs = performance.now() - slowMs;
    for (const [call, beganMs] of this.#calls) {
      if (beganMs > slowSinceMs) break;
      if (call.readableEnded || call.closed) continue;
      refuse(call);
      return this.#calls.delete(call);
    }
    return false;
  }

  async #call(stream: ServerHttp2Stream, request: GrpcRequest): Promise<HttpAnswer> {
    this.#calls.set(stream, performance.now());
    try {
      return await this.#route.handler(request);
    } finally {
      this.#calls.delete(stream);
    }
  }
}

/** No handler has got its message, so gRPC's clients repeat the call. */
const refuse = (stream: ServerHttp2Stream): void => stream.close(constants.NGHTTP2_REFUSED_STREAM);

function respond(stream: ServerHttp2Stream, { status, headers, body, trailers }: HttpAnswer): void {
  if (stream.closed || stream.destroyed || stream.headersSent) return;
  const hasBody = typeof body === 'string' || body instanceof Uint8Array;
  stream.respond({ ...headers, ':status': status }, { endStream: !hasBody, waitForTrailers: trailers !== undefined });
  if (trailers) stream.once('wantTrailers', () => stream.sendTrailers(trailers));
  if (hasBody && !stream.writableEnded) stream.end(body);
  // A client that goes on sending, or does not read, must not keep the stream. A reset at once would overtake the response.
  const linger = setTimeout(() => stream.destroy(), lingerMs).unref();
  stream.resume().once('close', () => clearTimeout(linger));
}
