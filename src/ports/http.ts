// HTTP for src/server: routes with handlers, which get a request before its body has been read and return an answer. In
// production, src/node/http serves them over sockets. Tests may call handlers directly.
import type { Span } from '../base/index.ts';

/** Counts the memory of a body while it arrives. */
export interface BodyReservation {
  /** Throws if there is no memory for `count` more bytes. */
  take(count: number): void;
  /**
   * While the body arrives, a call of `abandon` aborts it: `readBody` then rejects with its error. Undefined: the body
   * is complete.
   */
  onAbandon(abandon: ((error: Error) => void) | undefined): void;
}

/** One end of a connection. `host` is an IP address. */
export interface SocketAddress {
  readonly host: string;
  readonly port: number;
}

export interface HttpRequest {
  readonly method: string;
  /** Percent-encoded, without the query string. */
  readonly path: string;
  /**
   * Values of the route's `:name` parts, percent-decoded. A value that does not decode to valid UTF-8 stays encoded.
   */
  readonly parameters: Readonly<Record<string, string>>;
  /** The part after `?`, percent-encoded. Empty if there is none. */
  readonly queryText: string;
  /** Undefined for a chunked body. */
  readonly contentLength: number | undefined;
  /** IP address of the other end of the connection, which may be a proxy. Empty if unknown. */
  readonly clientAddress: string;
  /** The node's own end of the connection. Undefined if unknown. */
  readonly serverAddress?: SocketAddress | undefined;
  /** True if the client has shown a certificate that the server's CA has signed. */
  readonly hasVerifiedCertificate?: boolean | undefined;
  /** The name of the user or token. Empty or undefined without a log-in. */
  readonly user?: string;
  /** Whose data it sees. Undefined: that of `default`. */
  readonly tenants?: readonly string[] | 'all';
  /** The tenant, if it has exactly one. A request that stores or deletes samples always has. */
  readonly tenant?: string | undefined;
  /** The request sees only the series that match any of these selectors. Undefined: its user is not restricted. */
  readonly permitted?: readonly (readonly (readonly [string, '=' | '!=' | '=~' | '!~', string])[])[] | undefined;
  /** True if its user or token is bound to tenants. */
  readonly isBound?: boolean;
  /** True if it sees the whole node: an `admin` that is not limited to some tenants, or any client of a node without access settings. */
  readonly isOperator?: boolean;
  readonly isAdmin?: boolean;
  /** True if `max_sample_age` does not limit it. */
  readonly mayImport?: boolean;
  /** False for a client without a credential, if the node has a key. */
  readonly mayCreateTokens?: boolean;
  /** Span of this request, if it is traced. */
  readonly span?: Span | undefined;
  /** `name` is in lower case. */
  header(name: string): string | undefined;
  /**
   * Reads the whole body into a buffer from `allocate`, which is called once with the exact length, and must return
   * memory that the caller owns. Throws HTTP_BODY_TOO_LARGE above `bytesMax`, HTTP_BODY_STALLED if nothing arrives for
   * a long time, HTTP_DISCONNECTED, and the errors of `reservation`. May be called only once. The server discards
   * what a handler has not read, before it sends the answer.
   */
  readBody<Buffer extends Uint8Array>(
    bytesMax: number,
    allocate: (lengthBytes: number) => Buffer,
    reservation?: BodyReservation,
  ): Promise<Buffer>;
  /** Runs `callback` once if the client disconnects before it has the whole answer. */
  onDisconnect(callback: () => void): void;
}

export interface HttpAnswer {
  readonly status: number;
  /** Names are in lower case. The server adds content-length unless the body is a stream. */
  readonly headers: Readonly<Record<string, string>>;
  /** Each is the value of a header Set-Cookie, which is the only one that can't be joined with others of its name. */
  readonly cookies?: readonly string[];
  /**
   * A stream is read only as fast as the client receives it. If it throws, the connection is cut. The server owns the
   * buffers of its chunks, and may free them.
   */
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array>;
  /** For gRPC. HTTP/2 sends them after the body, and HTTP/1.1 among the headers. */
  readonly trailers?: Readonly<Record<string, string>>;
}

/** If a handler throws, the server answers 500. */
export type HttpHandler = (request: HttpRequest) => HttpAnswer | Promise<HttpAnswer>;

export interface HttpRoute {
  /** Other methods get 405. GET does not include HEAD. */
  readonly methods: readonly string[];
  /** Such as `/fixed/:parameter/path`. */
  readonly path: string;
  readonly handler: HttpHandler;
}

/** Certificates and keys are PEM texts. */
export interface HttpTls {
  readonly certificate: string;
  readonly key: string;
  /** Which clients may connect, by their certificates. */
  readonly clients: 'any' | 'any-certificate-or-none' | 'any-certificate' | 'verified-or-none' | 'verified';
  /** The authority for certificates of clients. Undefined: the authorities that browsers trust. */
  readonly clientAuthority: string | undefined;
  /** A client's certificate must contain one of these names. Undefined: any name is allowed. */
  readonly clientNames: readonly string[] | undefined;
  readonly minVersion: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';
  readonly maxVersion: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';
  /** In OpenSSL's notation, the preferred one first. Empty: Node's default. */
  readonly ciphers: readonly string[];
  readonly curves: readonly string[];
  /** Whether a client that does not offer HTTP/1.1 may choose HTTP/2. */
  readonly offersHttp2: boolean;
}

export interface HttpOptions {
  /**
   * Headers for every answer, also for errors of the server itself. Headers of an answer replace them. Names are in
   * lower case.
   */
  readonly headers?: () => Readonly<Record<string, string>>;
  /** What a 404 adds for a path that no route has. */
  readonly adviceForPath?: (request: HttpRequest) => string | undefined;
  /** The path of the only route that HTTP/2 reaches. Left out: the server speaks only HTTP/1.1. */
  readonly grpcPath?: string;
  /** Undefined: no TLS. */
  readonly tls?: HttpTls | undefined;
}

export interface HttpServer {
  /** The bound address, with the port that the system chose if the port was 0. */
  readonly address: { readonly host: string; readonly port: number };
  /**
   * Changes the certificates for new connections of a server with TLS. Throws HTTP_TLS and then keeps the old ones.
   * Whether clients need a certificate can't be changed while the server is open.
   */
  setTls(tls: HttpTls): void;
  /**
   * Stops accepting requests and lets active ones finish for at most `graceMs`. Then it cuts the remaining connections.
   */
  close(graceMs: number): Promise<void>;
}

export interface Http {
  /** Throws HTTP_BIND_FAILED and HTTP_TLS. An empty `host` means every interface, and `localhost` that of IPv4 and of IPv6. */
  listen(host: string, port: number, routes: readonly HttpRoute[], options?: HttpOptions): Promise<HttpServer>;
}
