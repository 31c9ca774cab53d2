// Which proxy a request takes. The rules are those of Go programs, so that one set of variables serves all on a machine. Node's own
// differ: they prefer lower case, know no networks such as 10.0.0.0/8, and send loopback to the proxy. No error repeats the address of a
// proxy, which may have a password.
import { BlockList, isIP } from 'node:net';
import { unescape } from 'node:querystring';
import { domainToASCII } from 'node:url';
import { type ErrorCode, proxyUrlForm, proxyUrlOf, TimbalaError } from '../../base/index.ts';
import type { ClientProxy } from '../../ports/index.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

export interface ChosenProxy {
  /** Has no secret. */
  readonly origin: string;
  /** The header for the user and the password in its address, if it has any. */
  readonly logIn: Readonly<Record<string, string>>;
  readonly connectHeaders: ClientProxy['connectHeaders'];
}

/** Undefined: the server is asked directly. Throws `code` if a variable that applies to this URL is not the address of a proxy. */
export function proxyFor(
  url: URL,
  wanted: ClientProxy,
  variables: Variables,
  code: ErrorCode,
): ChosenProxy | undefined {
  const nameOf = (upper: string): string => (variables[upper] ? upper : upper.toLowerCase());
  const name = nameOf(url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY');
  const [address, exceptions] =
    wanted.url === undefined ? [variables[name], variables[nameOf('NO_PROXY')] ?? ''] : [wanted.url, wanted.exceptions];
  if (!address || (exceptions !== undefined && isExcepted(url, exceptions))) return undefined;
  const proxy = proxyUrlOf(address);
  if (!proxy) {
    throw new TimbalaError(code, `${name} is not ${proxyUrlForm}. For no proxy, add ${url.hostname} to NO_PROXY`);
  }
  const pair = `${unescape(proxy.username)}:${unescape(proxy.password)}`;
  const logIn =
    pair === ':' || (wanted.isAnonymous && wanted.url === undefined)
      ? {}
      : { 'proxy-authorization': `Basic ${Buffer.from(pair).toString('base64')}` };
  return { origin: proxy.origin, logIn, connectHeaders: wanted.connectHeaders };
}

/** For messages, after the address of the server. */
export const through = (proxy: ChosenProxy | undefined): string => (proxy ? ` through the proxy ${proxy.origin}` : '');

/** This machine always is. An entry that makes no sense matches nothing. */
function isExcepted(url: URL, exceptions: string): boolean {
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  const matches = (entry: string): boolean => {
    if (entry === '*') return true;
    const [, name = entry, onlyPort = port] =
      /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
    return onlyPort === port && (isIP(host) ? isInNetwork(host, name) : isInDomain(host, name));
  };
  return host === 'localhost' || ['127.0.0.0/8', '::1', ...exceptions.split(',')].some((each) => matches(each.trim()));
}

/** `network` is an address, or one with the length of a prefix. */
function isInNetwork(address: string, network: string): boolean {
  const [, first = '', length] = /^([^/]*)(?:\/(\d+))?$/.exec(network) ?? [];
  const familyOf = (text: string) => (isIP(text) === 6 ? 'ipv6' : 'ipv4');
  const bitsCount = isIP(first) === 6 ? 128 : 32;
  if (!isIP(first) || Number(length) > bitsCount) return false;
  const list = new BlockList();
  list.addSubnet(first, Number(length ?? bitsCount), familyOf(first));
  return list.check(address, familyOf(address));
}

/** After `.` or `*.`, a domain stands only for the names below it. */
function isInDomain(host: string, entry: string): boolean {
  const name = entry.replace(/^\*?\./, '');
  // It would cut the text at a slash, as in a URL.
  const domain = name.includes('/') ? '' : domainToASCII(name);
  return domain !== '' && (host.endsWith(`.${domain}`) || (name === entry && host === domain));
}
