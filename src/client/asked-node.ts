// The node to which a `timbala` command connects: its URL, log-in and certificates, and why a request to it has failed. No proxy is taken.
import { isBug, receivedCode, TimbalaError } from '../base/index.ts';
import { protocol, protocolHeader } from '../model/index.ts';
import {
  type IncomingAnswer,
  networkReason,
  type OutgoingRequest,
  readTextSync,
  readTlsFiles,
  requestHttp,
} from '../node/index.ts';
import { type Environment, httpAddressVariable, tlsVariables, tokenVariables } from './variables.ts';
import { type Credentials, credentialsOf } from './credentials.ts';
import { LocalAdmin } from './local-admin.ts';

export interface AskedNode {
  /** Without user and password. */
  readonly url: string;
  readonly host: string;
  readonly credentials?: Credentials | undefined;
  /** Only a command without `credentials` has one. */
  readonly localAdmin?: LocalAdmin | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: OutgoingRequest['tls'];
}

/** `environment` may hold credentials. Throws CLUSTER_NOT_REACHED if the address is invalid, or a token or a file for TLS is unfit. */
export function nodeAt(address: string, environment: Environment = process.env): AskedNode {
  const text = /^https?:\/\//i.test(address) ? address : `http://${address}`;
  let url: URL;
  let pair: string;
  try {
    url = new URL(text);
    pair = [url.username, url.password].map(decodeURIComponent).join(':');
  } catch {
    const what =
      'the address of the node is neither HOST:PORT nor a URL; in a URL, write @, /, : and % of a password as %40, %2F, %3A and %25';
    throw new TimbalaError('CLUSTER_NOT_REACHED', what);
  }
  const credentials = credentialsOf(url, pair, environment);
  // The address wins, because the two nodes of a comparison may need different files.
  const fileOf = (name: keyof typeof tlsVariables): string | undefined =>
    url.searchParams.get(name) ?? environment[tlsVariables[name]];
  const files = { caFile: fileOf('ca_file'), certFile: fileOf('cert_file'), keyFile: fileOf('key_file') };
  const tls = url.protocol === 'https:' ? readTlsFiles(files, 'CLUSTER_NOT_REACHED', readTextSync) : undefined;
  const base = `${url.origin}${url.pathname.replace(/\/$/, '')}`;
  const localAdmin = credentials ? undefined : new LocalAdmin(base, tls);
  return { url: base, host: url.host, credentials, localAdmin, headers: {}, tls };
}

/** As `requestHttp`, with the log-in and the certificates for this node. `path` begins with a slash. */
export async function requestNode(
  { url, credentials, localAdmin, headers, tls }: AskedNode,
  path: string,
  request: OutgoingRequest = {},
): Promise<IncomingAnswer> {
  return requestHttp(url + path, {
    ...request,
    headers: {
      [protocolHeader]: String(protocol.own),
      ...(credentials && { authorization: credentials.authorization() }),
      ...headers,
      ...request.headers,
    },
    authorize: localAdmin && ((server) => localAdmin.authorization(server, request.signal)),
    tls,
  });
}

export interface NodeAnswer extends Pick<IncomingAnswer, 'ok' | 'status' | 'headers'> {
  readonly body: Buffer;
}

export interface NodeRequest extends OutgoingRequest {
  /** For the whole answer. Default: no limit. */
  readonly patienceMs?: number;
}

export const notReached = (node: AskedNode, failure: RequestFailure, path = ''): TimbalaError =>
  new TimbalaError('CLUSTER_NOT_REACHED', `${node.url}${path}: ${failureText(node, failure)}`);

/** Resolves with the whole answer, whatever its status, or with why there is none. */
export async function tryNode(
  node: AskedNode,
  path: string,
  request: NodeRequest,
): Promise<NodeAnswer | RequestFailure> {
  try {
    const patience = request.patienceMs && { signal: AbortSignal.timeout(request.patienceMs) };
    const response = await requestNode(node, path, { ...request, ...patience });
    const { ok, status, headers } = response;
    return { ok, status, headers, body: await response.bytes() };
  } catch (error) {
    return connectionFailure(error);
  }
}

export async function askNode(node: AskedNode, path: string, request: NodeRequest = {}): Promise<NodeAnswer> {
  const answer = await tryNode(node, path, request);
  if ('reason' in answer) throw notReached(node, answer);
  return answer;
}

/** Why a request has failed. */
export interface RequestFailure {
  readonly reason: string;
  /** Undefined: the cause is neither the log-in nor TLS. */
  readonly remedy: string | undefined;
}

const clientCertificateRemedy =
  `the node seems to require a client certificate. Set ${tlsVariables.cert_file} and ${tlsVariables.key_file} ` +
  'to a certificate and key that its client_ca_file and client_allowed_sans accept';

const tlsRemedies: readonly (readonly [code: RegExp, remedy: string])[] = [
  [
    /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)|CERT_UNTRUSTED/,
    `TLS: the node's certificate is not trusted. Set NODE_EXTRA_CA_CERTS or ${tlsVariables.ca_file} to its CA certificate file`,
  ],
  [/ALTNAME_INVALID/, "TLS: use a host name that is in the node's certificate, or add this name to the certificate"],
  [/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/, 'TLS: renew the certificate of the node, or correct the clock here'],
  [
    /WRONG_VERSION_NUMBER|wrong version number|packet length too long/i,
    'this port has no TLS. Use http://, not https://',
  ],
  [/certificate.required|bad.certificate|handshake.failure|unknown.ca/i, `TLS: ${clientCertificateRemedy}`],
  [/ERR_SSL|ERR_TLS|CERT_|EPROTO/, 'TLS: check tls_server_config in the web configuration file of the node'],
];

/** Explains why a request got no answer. */
export function connectionFailure(error: unknown): RequestFailure {
  if (isBug(error)) throw error;
  const reason = networkReason(error);
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  // Other messages have the name of the host, which may be any text.
  const cause = code === 'EPROTO' ? `${code} ${reason}` : code;
  return { reason, remedy: tlsRemedies.find(([pattern]) => pattern.test(cause))?.[1] };
}

/** What to set for a log-in at this node. */
export const logInOf = ({ url }: AskedNode): string =>
  `${httpAddressVariable}=${url.replace('://', '://NAME:PASSWORD@')}`;

const orToken = `; or put a token into ${tokenVariables.text} or ${tokenVariables.file}`;

/** Explains an answer with an error. `role`: the one that the request needs. */
export function answerFailure(node: AskedNode, status: number, body: string, role: string): RequestFailure {
  const reason = `${status} ${errorIn(body)}`.trim();
  const logIn = logInOf(node);
  const { kind, source } = node.credentials ?? {};
  if (status === 401) {
    if (kind === 'token') return { reason, remedy: `correct or renew the token in ${source}` };
    if (kind === 'key') return { reason, remedy: `compare ${source} with the node's --key-file` };
    if (kind === 'password')
      return { reason, remedy: `correct the name and the password in ${logIn}, and leave out --http-addr` };
    if (node.localAdmin?.isShutOut)
      return {
        reason,
        remedy: `this account can't read the node's data directory, so run the command with sudo${orToken}`,
      };
    return { reason, remedy: `to log in, give --key-file; or set ${logIn}, and leave out --http-addr${orToken}` };
  }
  if (status === 413 && !/[A-Z]_TOO_LARGE/.test(reason)) {
    return {
      reason: '413 Content Too Large',
      remedy: 'a proxy limits the size of requests. Raise that limit, which is client_max_body_size in nginx',
    };
  }
  if (/^40[03] (?:TENANT|OPERATOR)_/.test(reason)) return { reason, remedy: 'see docs/operating/tenants.md' };
  if (status === 403 && kind === 'token') return { reason, remedy: `put a token with the role ${role} into ${source}` };
  if (status === 403) return { reason, remedy: `log in as a user with the role ${role}: ${logIn}` };
  return { reason, remedy: undefined };
}

/** The failure with its remedy, for a command that gives up. */
export function failureText(node: AskedNode, { reason, remedy }: RequestFailure): string {
  if (remedy !== undefined) return `${reason}; ${remedy}`;
  // A port with TLS closes the connection of a client that it does not accept, and a proxy may answer 400.
  if (/socket hang up|ECONNRESET|Parse Error|^400 .*HTTPS/s.test(reason)) {
    if (node.url.startsWith('https:')) return `${reason}; ${clientCertificateRemedy}`;
    return `${reason}; if the node has TLS, use ${node.url.replace('http:', 'https:')}`;
  }
  return `${reason}; set --http-addr to the address of a running node`;
}

/** The page of another server may have any length. */
const errorLengthMax = 1000;

/** The error in the body of an answer, which is JSON or text. */
export const errorIn = (body: string): string => jsonErrorIn(body) ?? body.trim().slice(0, errorLengthMax);

/** Undefined if the body is not JSON. */
export function jsonIn<Value>(body: string): Value | null | undefined {
  try {
    return JSON.parse(body) as Value | null;
  } catch {
    return undefined;
  }
}

export function jsonErrorIn(body: string): string | undefined {
  const { error } = jsonIn<{ readonly error?: unknown }>(body) ?? {};
  return typeof error === 'string' ? error : undefined;
}

/** The node's own error, with `prefix` after its code. Undefined if it has no code, or is about the log-in: see `answerFailure`. */
export function codedErrorIn(status: number, body: string, prefix = ''): TimbalaError | undefined {
  const [, code, rest] = /^([A-Z]+(?:_[A-Z]+)+): (.*)$/s.exec(errorIn(body)) ?? [];
  if (code === undefined || status === 401 || code === 'ROLE_MISSING') return undefined;
  return new TimbalaError(receivedCode(code), `${prefix}${rest}`);
}
