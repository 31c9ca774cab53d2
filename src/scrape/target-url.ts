// The URL of a target. Browsers, and so the class URL, read a host in their own way: they refuse `web.1` and the zone of an IPv6 address,
// and take 10.0.0.010 for 10.0.0.8. Here a host is what the operator has written, as in Prometheus.
import { maskedUrl } from '../base/index.ts';
import { compareUtf8, type Labels } from '../model/index.ts';
import { withHostname } from '../targets/client/index.ts';
import type { ScrapeJob } from './settings/index.ts';

export const parameterPrefix = '__param_';

export interface TargetUrl {
  readonly url: URL;
  /** Without a password. */
  readonly address: string;
  /** Why no request can be sent to it. Empty if one can. */
  readonly mistake: string;
}

/** Why a host that the class URL has `read` is doubtful. */
function hostMistake(written: string, read: string): string {
  const isRewritten = /^[\d.]+$/.test(read) && read !== written.replaceAll(/\b0+(?=\d)|\.$/g, '');
  return isRewritten ? `some programs read this as ${read}; write four numbers without leading zeros` : '';
}

/** Throws if Prometheus drops such a target too. Other mistakes leave a target that is down, so that an alert notices it. */
export function targetUrlOf(labels: Labels, params: ScrapeJob['params']): TargetUrl {
  const scheme = labels.get('__scheme__');
  const given = labels.get('__address__');
  const address = maskedUrl(given).replace(/^[^/]*@/, '…@');
  const about = (what: string): string => what && `__address__ is ${JSON.stringify(address)}; ${what}`;
  if (given === '' || given.includes('/')) throw new Error(about('expected HOST:PORT'));
  const [, written = '', port = ''] = /^(\[[^\]]*\]|[^:]*)(:\d*)?$/.exec(given) ?? [];
  const origin = (host: string): URL | null =>
    /^[^\\@?#\s]+$/.test(host) && !/^:0+$/.test(port)
      ? URL.parse(`${/^https$/i.test(scheme) ? 'https' : 'http'}://${host}${port}`)
      : null;
  const usual = origin(written || (/\d/.test(port) ? 'localhost' : ''));
  const isUnusual = /^[\w.-]+$/.test(written) || /^\[[\da-f.]*:[\da-f:.]+%[\w.-]+\]$/i.test(written);
  const parsed = usual ?? (isUnusual ? origin('unusual.invalid') : null);
  const mistake = [
    labels.has('__unix_socket__') && '__unix_socket__ is not supported; let the exporter listen on a port',
    !/^https?$/i.test(scheme) && `__scheme__ is ${JSON.stringify(scheme)}; expected http or https`,
    about(parsed ? hostMistake(written, parsed.hostname) : 'expected one HOST:PORT, with a port from 1 to 65535'),
  ].find(Boolean);
  const url = parsed ?? (URL.parse(`${scheme === 'https' ? scheme : 'http'}://unusual.invalid`) as URL);
  addPath(url, labels, params);
  if (usual && !mistake) return { url, address, mistake: '' };
  return { url: withHostname(url, parsed ? written : address), address, mistake: mistake || '' };
}

/** The class URL omits the ports 80 and 443, which Prometheus shows if the address has them. */
export function shownUrlOf({ url, address }: Pick<TargetUrl, 'url' | 'address'>): string {
  const port = /:\d+$/.test(url.host) ? '' : (/:(?:80|443)$/.exec(address)?.[0] ?? '');
  return maskedUrl(url.href).replace(/^\w+:\/\/[^/]*/, `$&${port}`);
}

function addPath(url: URL, labels: Labels, params: ScrapeJob['params']): void {
  url.pathname = labels.get('__metrics_path__').replaceAll(/[%\\]/g, encodeURIComponent);
  const parameters = new Map(params);
  for (const [label, value] of labels.filter((name) => name.startsWith(parameterPrefix)).entries()) {
    const name = label.slice(parameterPrefix.length);
    parameters.set(name, [value, ...(params.get(name)?.slice(1) ?? [])]);
  }
  for (const [name, values] of [...parameters].sort(([a], [b]) => compareUtf8(a, b)))
    for (const value of values) url.searchParams.append(name, value);
}
