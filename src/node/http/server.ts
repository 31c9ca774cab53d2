// The HTTP port, implemented with fastify. Fastify routes requests and manages connections, but neither parses bodies
// nor writes answers. So a handler can refuse a request before its body is read, and can stream its answer as fast as
// the client reads.
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { fastify, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import {
  discard,
  errorMessage,
  hasCode,
  kib,
  mib,
  minuteMs,
  reportIfBug,
  secondMs,
  TimbalaError,
} from '../../base/index.ts';
import type {
  BodyReservation,
  Http,
  HttpAnswer,
  HttpOptions,
  HttpRequest,
  HttpRoute,
  HttpServer,
  Log,
} from '../../ports/index.ts';
import { AnswerWriter } from './answer-writer.ts';

// Longer than the 10 minutes for which load balancers keep idle connections. If the server closed them first, this
// could coincide with the next request, which would then fail.
const keepAliveTimeoutMs = 11 * minuteMs;
/** The limit of Go's servers. Grafana puts all values of a variable, such as hundreds of pods, into one URL. */
const headBytesMax = mib;
// Time limit for a complete request. Enough for the largest body on a slow connection.
const requestTimeoutMs = 5 * minuteMs;
const headersTimeoutMs = 30 * secondMs;
const headLimits = { headersTimeout: headersTimeoutMs, maxHeaderSize: headBytesMax };
// Prometheus waits for the same time for the answer to a write.
const bodyStallTimeoutMs = 30 * secondMs;
const idleSweepMs = 20;
/** Longest label name in a path. Stored names are shorter. */
const pathPartLengthMax = 64 * kib;

class SocketRequest implements HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly queryText: string;
  readonly contentLength: number | undefined;
  readonly clientAddress: string;
  readonly #message: IncomingMessage;
  readonly #response: ServerResponse;

  constructor(request: FastifyRequest, response: ServerResponse) {
    const message = request.raw;
    const url = message.url ?? '/';
    const queryStart = url.indexOf('?');
    this.method = message.method ?? 'GET';
    this.path = queryStart < 0 ? url : url.slice(0, queryStart);
    this.queryText = queryStart < 0 ? '' : url.slice(queryStart + 1);
    this.parameters = request.params as Record<string, string>;
    const length = message.headers['content-length'];
    this.contentLength = length === undefined ? undefined : Number(length);
    // A socket for both families returns IPv4 addresses in the form of IPv6.
    this.clientAddress = message.socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? '';
    this.#message = message;
    this.#response = response;
  }

  get hasVerifiedCertificate(): boolean {
    return (this.#message.socket as Partial<TLSSocket>).authorized === true;
  }

  header(name: string): string | undefined {
    const value = this.#message.headers[name];
    return Array.isArray(value) ? value.join(', ') : value;
  }

  onDisconnect(callback: () => void): void {
    this.#response.once('close', () => {
      if (!this.#response.writableFinished) callback();
    });
  }

  async readBody<Buffer extends Uint8Array>(
    bytesMax: number,
    allocate: (bytes: number) => Buffer,
    reservation?: BodyReservation,
  ): Promise<Buffer> {
    const { contentLength } = this;
    if (contentLength !== undefined && contentLength > bytesMax) throw bodyTooLarge(contentLength, bytesMax);
    const chunks = await this.#readChunks(bytesMax, reservation);
    // Allocated after the body has arrived, so that a content-length alone uses no memory.
    const target = allocate(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
    let atBytes = 0;
    for (const chunk of chunks) {
      target.set(chunk, atBytes);
      atBytes += chunk.length;
      // Some chunks share their buffer with others.
      if (chunk.length === chunk.buffer.byteLength) discard(chunk);
    }
    return target;
  }

  /** Uses events, which are faster than an iterator: this is the write path. */
  #readChunks(bytesMax: number, reservation: BodyReservation | undefined): Promise<Uint8Array[]> {
    const message = this.#message;
    const chunks: Uint8Array[] = [];
    let lengthBytes = 0;
    let isOver = false;
    return new Promise((resolve, reject) => {
      const end = (error?: Error): void => {
        if (isOver) return;
        isOver = true;
        clearTimeout(stalled);
        reservation?.onAbandon(undefined);
        if (!error) return resolve(chunks);
        // Discards everything that still arrives.
        chunks.length = 0;
        reject(error);
      };
      const stalled = setTimeout(() => {
        this.#response.setHeader('connection', 'close');
        end(bodyStalled(lengthBytes));
      }, bodyStallTimeoutMs);
      reservation?.onAbandon(end);
      message.on('data', (chunk: Uint8Array) => {
        if (isOver) return;
        stalled.refresh();
        lengthBytes += chunk.length;
        try {
          if (lengthBytes > bytesMax) throw bodyTooLarge(undefined, bytesMax);
          reservation?.take(chunk.length);
          chunks.push(chunk);
        } catch (error) {
          end(error instanceof Error ? error : new Error(String(error)));
        }
      });
      message.on('end', () => end());
      // If 'close' comes before 'end', the client has disconnected, or its body was shorter than its content-length.
      // After 'end', this does nothing: creating an unused error would cost 5 % of a small write.
      const leave = (): void => {
        if (!isOver) end(disconnected());
      };
      message.on('close', leave);
      message.on('error', leave);
    });
  }
}

function bodyTooLarge(lengthBytes: number | undefined, bytesMax: number): TimbalaError {
  const size = lengthBytes === undefined ? '' : ` of ${lengthBytes} bytes`;
  return new TimbalaError('HTTP_BODY_TOO_LARGE', `request body${size} exceeds the limit of ${bytesMax} bytes`);
}

function bodyStalled(lengthBytes: number): TimbalaError {
  const what = `nothing more of the request body came for ${bodyStallTimeoutMs / secondMs} s, after ${lengthBytes} bytes`;
  return new TimbalaError('HTTP_BODY_STALLED', `${what}; send the request again`);
}

function disconnected(): TimbalaError {
  return new TimbalaError('HTTP_DISCONNECTED', 'the client disconnected before its request was complete');
}

const plainText = { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' };

function answerNotFound(reply: FastifyReply, headers: Readonly<Record<string, string>>, advice?: string): void {
  void reply
    .code(404)
    .headers({ ...headers, ...plainText })
    .send(`404 page not found${advice ? `; ${advice}` : ''}\n`);
}

const unparsed: Readonly<Record<string, readonly [status: string, text: string]>> = {
  HPE_INVALID_URL: [
    '400 Bad Request',
    'the URL holds characters that must be percent-encoded; with curl use -G --data-urlencode',
  ],
  HPE_HEADER_OVERFLOW: [
    '431 Request Header Fields Too Large',
    `URL and headers are longer than ${headBytesMax} bytes; send the query as a form by POST`,
  ],
  ERR_HTTP_REQUEST_TIMEOUT: ['408 Request Timeout', 'the request did not arrive in time'],
};

/** Answers a request that Node's parser has refused. */
function answerUnparsed({ code = '' }: Error & { code?: string }, socket: Socket): void {
  if (code === 'ECONNRESET' || !socket.writable) return void socket.destroy();
  const [status, text] = unparsed[code] ?? ['400 Bad Request', `this is not an HTTP request (${code})`];
  const head = `content-type: ${plainText['content-type']}\r\ncontent-length: ${Buffer.byteLength(text) + 1}\r\nconnection: close`;
  socket.end(`HTTP/1.1 ${status}\r\n${head}\r\n\r\n${text}\n`);
}

/** Answers 405 to other methods on a known path, as Prometheus does. */
async function answerRequest(route: HttpRoute, request: FastifyRequest, reply: FastifyReply): Promise<HttpAnswer> {
  if (route.methods.includes(request.method)) return route.handler(new SocketRequest(request, reply.raw));
  const allow = [...route.methods].sort().join(', ');
  return { status: 405, headers: { ...plainText, allow }, body: 'Method Not Allowed\n' };
}

function noSchemas(): never {
  throw new TimbalaError('INTERNAL', 'routes have no schemas');
}

export class SocketHttp implements Http {
  readonly #log: Log;
  readonly #answers: AnswerWriter;
  #isClosing = false;

  constructor(log: Log) {
    this.#log = log;
    this.#answers = new AnswerWriter(log);
  }

  async listen(
    host: string,
    port: number,
    routes: readonly HttpRoute[],
    { headers = () => ({}), adviceForPath, tls }: HttpOptions = {},
  ): Promise<HttpServer> {
    // Loaded only if it is used: most nodes run without TLS.
    const secure = tls && (await import('./tls.ts')).secureServer(tls);
    const server: FastifyInstance = fastify({
      // With `https`, fastify ignores `http`.
      http: headLimits,
      ...(secure ? { https: { ...secure.options, ...headLimits, handshakeTimeout: headersTimeoutMs } } : {}),
      logger: false,
      // Otherwise fastify loads two compilers of schemas, which delays the start.
      schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
      keepAliveTimeout: keepAliveTimeoutMs,
      requestTimeout: requestTimeoutMs,
      // Many configurations combine `http://node:9080/` and `/api/v1/query` to a path with two slashes.
      routerOptions: { maxParamLength: pathPartLengthMax, ignoreDuplicateSlashes: true },
      clientErrorHandler: answerUnparsed,
      // If a path can't be percent-decoded, it is not found.
      frameworkErrors: (_error, _request, reply) => answerNotFound(reply as unknown as FastifyReply, headers()),
    });
    // Some clients send an empty content-type, which fastify would refuse.
    server.addHook('onRequest', ({ raw: { headers: sent } }, _reply, done) => {
      if (sent['content-type'] === '') delete sent['content-type'];
      done();
    });
    server.removeAllContentTypeParsers();
    // A body stays in its socket until a handler reads it.
    server.addContentTypeParser('*', (_request, _payload, done) => done(null));
    server.setNotFoundHandler(({ url }, reply) => answerNotFound(reply, headers(), adviceForPath?.(url)));
    for (const route of routes) {
      // The hook answers the request itself. It never calls its third parameter, so fastify does nothing more.
      const onRequest = (request: FastifyRequest, reply: FastifyReply, _next: () => void): void => {
        reply.hijack();
        for (const [name, value] of Object.entries(headers())) reply.raw.setHeader(name, value);
        this.#serve(route, request, reply).catch((error: unknown) => {
          reportIfBug(error);
          this.#log.error('http-handler-failed', { path: request.url, error });
          reply.raw.destroy();
        });
      };
      server.all(route.path, { onRequest }, () => undefined);
    }
    const sockets = new Set<Socket>();
    const track = (socket: Socket): void => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    };
    server.server.on('connection', track).on('secureConnection', track);
    secure?.attach(server.server);
    const second = await bind(server, host, port, this.#log);
    return {
      address: boundAddress(server),
      setTls: (changed) => secure?.change(changed),
      close: (graceMs) => {
        this.#isClosing = true;
        second?.close();
        return closeServer(server, sockets, graceMs);
      },
    };
  }

  async #serve(route: HttpRoute, request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const { raw: message } = request;
    const { raw: response } = reply;
    // Otherwise, a busy connection would keep the closing server open.
    if (this.#isClosing) response.setHeader('connection', 'close');
    try {
      await this.#answers.write(message, response, await answerRequest(route, request, reply));
    } catch (error) {
      reportIfBug(error);
      // If the client has disconnected, the error has no consequences.
      if (response.headersSent && response.destroyed) return;
      if (hasCode(error, 'HTTP_READER_SLOW')) return this.#answers.cut(response, errorMessage(error));
      this.#log.error('http-handler-failed', { path: message.url, error });
      if (response.headersSent) response.destroy();
      else {
        const body = `${errorMessage(error)}\n`;
        await this.#answers.write(message, response, { status: 500, headers: plainText, body });
      }
    }
  }
}

/** Returns the second listener that `localhost` needs. Throws HTTP_BIND_FAILED. */
async function bind(server: FastifyInstance, host: string, port: number, log: Log): Promise<Server | undefined> {
  const withoutIpv6 = (error: unknown): undefined => {
    if (!hasCode(error, 'EAFNOSUPPORT', 'EADDRNOTAVAIL')) throw error;
    log.info('http-ipv4-only', { reason: errorMessage(error) });
  };
  try {
    if (host === '') {
      // '::' accepts IPv4 connections, too.
      if (!(await server.listen({ port, host: '::' }).catch(withoutIpv6)))
        await server.listen({ port, host: '0.0.0.0' });
      return undefined;
    }
    const isLocalhost = host.toLowerCase() === 'localhost';
    await server.listen({ port, host: isLocalhost ? '127.0.0.1' : host });
    if (!isLocalhost) return undefined;
    // Fastify would start a second HTTP server, without our checks of client certificates. These connections go to the first.
    const second = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
      server.server.emit('connection', socket),
    );
    return await once(second.listen(boundAddress(server).port, '::1'), 'listening').then(() => second, withoutIpv6);
  } catch (cause) {
    await server.close();
    throw new TimbalaError('HTTP_BIND_FAILED', `${host || '*'}:${port}: ${errorMessage(cause)}`, { cause });
  }
}

function boundAddress(server: FastifyInstance): HttpServer['address'] {
  const [address] = server.addresses();
  if (!address || typeof address === 'string') throw new TimbalaError('HTTP_BIND_FAILED', 'the server has no address');
  return { host: address.address, port: address.port };
}

async function closeServer(server: FastifyInstance, sockets: ReadonlySet<Socket>, graceMs: number): Promise<void> {
  // `closeAllConnections` would miss those that are in their TLS handshake.
  const cut = setTimeout(() => sockets.forEach((socket) => socket.destroy()), graceMs);
  // Connections become idle when their answers end. Browsers and proxies also open connections in advance, which Node
  // does not count as idle.
  const sweep = setInterval(() => {
    server.server.closeIdleConnections();
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
  }, idleSweepMs);
  await server.close();
  clearTimeout(cut);
  clearInterval(sweep);
}
