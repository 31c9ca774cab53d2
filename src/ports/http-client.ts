// An HTTP client for the requests that a node sends itself.
import type { HttpTls } from './http.ts';

export interface HttpClientAnswer {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** A long body is cut at `bodyLengthMax`. */
  readonly body: string;
}

/** Certificates and keys are PEM texts. The names are those of Node's options. */
export interface ClientTls {
  /** Is trusted alone. Undefined: the authorities of the system, and those of Node. */
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
  /** The name that the server's certificate must have. Undefined: the host of the URL. */
  readonly servername: string | undefined;
  readonly rejectUnauthorized: boolean;
  readonly minVersion: HttpTls['minVersion'];
  readonly maxVersion: HttpTls['maxVersion'];
}

/** Paths of PEM files: the authority that alone is trusted, and the client's own certificate with its key. */
export interface TlsFiles {
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
}

/** Without `url`, the variables HTTPS_PROXY, HTTP_PROXY and NO_PROXY decide. May have secrets. */
export interface ClientProxy {
  readonly url?: string | undefined;
  /** For `url`, in the form of NO_PROXY. Undefined: even requests to this machine take the proxy. */
  readonly exceptions?: string | undefined;
  /** If true, a user and a password in a variable are not sent. */
  readonly isAnonymous?: boolean;
  /** Sent to the proxy when it is asked for a connection to a server with HTTPS. */
  readonly connectHeaders?: Readonly<Record<string, string[]>> | undefined;
}

export interface ClientOptions {
  /** Names are in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly tls?: ClientTls | undefined;
  /** In place of `tls`. They are read for each request, so that new certificates apply at once. */
  readonly tlsFiles?: TlsFiles | undefined;
  /** Undefined: none. */
  readonly proxy?: ClientProxy | undefined;
  /** The largest body of the answer. By default some dozen kilobytes. */
  readonly bodyLengthMax?: number;
  /** True: a success resolves at once, without its body. Any other answer resolves with as much of its body as arrives in time. */
  readonly isStatusEnough?: boolean;
  /** With `isStatusEnough`: a success that has this header gets its body too. */
  readonly bodyHeader?: string;
}

/** Only SRV records have a port. */
export interface DnsAddress {
  readonly host: string;
  readonly port?: number;
}

/** If one of these throws, the request ends with that error. */
export interface AnswerListener {
  /** There is a connection, and the request is on it. */
  onSent?(): void;
  /** Returns whether the body is wanted. Names of headers are in lower case. */
  onHead(status: number, header: (name: string) => string): boolean;
  onData(piece: Uint8Array): void;
}

export interface StreamingOptions extends Pick<ClientOptions, 'headers' | 'tls' | 'proxy'> {
  /** Default: GET. */
  readonly method?: 'GET' | 'HEAD';
  /** A Unix socket, which takes the place of the URL's host and of a proxy. */
  readonly socketPath?: string | undefined;
}

/** For scrapes and discoveries. Connections stay open for minutes, and responses may bend HTTP as far as Prometheus allows. */
export interface StreamingClient {
  /** Follows no redirect. Resolves at the end of the answer. Throws the reason of the signal, or HTTP_NOT_SENT without the URL. */
  get(url: URL, options: StreamingOptions, signal: AbortSignal, listener: AnswerListener): Promise<void>;
}

export interface HttpClient {
  /** Follows no redirect. Throws HTTP_NOT_SENT if there was no answer in time, and HTTP_TLS if one of `tlsFiles` is unfit. */
  post(
    url: string,
    contentType: string,
    body: string | Uint8Array,
    timeoutMs: number,
    options?: ClientOptions,
  ): Promise<HttpClientAnswer>;
  /** Throws DNS_FAILED. If the name has no such records, its cause has the code ENOTFOUND. */
  lookUp(name: string, type: 'SRV' | 'A' | 'AAAA'): Promise<DnsAddress[]>;
}
