// An HTTP client for the few requests that a node sends itself.
import type { HttpTls } from './http.ts';

export interface HttpClientAnswer {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** A long body is cut after some dozen kilobytes. */
  readonly body: string;
}

/** Certificates and keys are PEM texts. The names are those of Node's options. */
export interface ClientTls {
  /** Undefined: the authorities that browsers trust. */
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
  /** The name that the server's certificate must have. Undefined: the host of the URL. */
  readonly servername: string | undefined;
  readonly rejectUnauthorized: boolean;
  readonly minVersion: HttpTls['minVersion'];
  readonly maxVersion: HttpTls['maxVersion'];
}

export interface ClientOptions {
  /** Names are in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly tls?: ClientTls | undefined;
}

/** Only SRV records have a port. */
export interface DnsAddress {
  readonly host: string;
  readonly port?: number;
}

export interface HttpClient {
  /** Follows no redirect. Throws HTTP_NOT_SENT if there was no answer in time. */
  post(
    url: string,
    contentType: string,
    body: string,
    timeoutMs: number,
    options?: ClientOptions,
  ): Promise<HttpClientAnswer>;
  /** Throws DNS_FAILED. */
  lookUp(name: string, type: 'SRV' | 'A' | 'AAAA'): Promise<DnsAddress[]>;
}
