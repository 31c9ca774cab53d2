// Asks name servers, with the search domains of the machine, so that the short names of Kubernetes work. It waits on sockets and needs no
// thread, so any number of names may be waiting.
import type { Resolver } from 'node:dns/promises';
import { hasCode, reportIfBug, settleAll } from '../../base/index.ts';
import type { DnsAddress } from '../../ports/index.ts';

const isMissing = (error: unknown): boolean => hasCode(error, 'ENOTFOUND', 'ENODATA');

const missing = (what: string, names: readonly string[]): Error =>
  Object.assign(new Error(`there is no ${what} for ${names.join(', ')}; check the name`), { code: 'ENOTFOUND' });

/** The records of the first full name that has any. A failure does not end the search, as in Prometheus. `settings`: resolv.conf. */
export async function findService(name: string, settings: string, resolver: Resolver): Promise<DnsAddress[]> {
  const names = fullNames(name, settings);
  let failure: unknown;
  for (const each of names) {
    try {
      return (await resolver.resolveSrv(each)).map(({ name: host, port }) => ({ host, port }));
    } catch (error) {
      reportIfBug(error);
      if (!isMissing(error)) failure ??= error;
    }
  }
  throw failure ?? missing('SRV record', names);
}

/** Here a failure ends the search: in the next domain, the name may be that of another host. `family` 0: both. */
export async function findAddresses(
  name: string,
  family: 0 | 4 | 6,
  settings: string,
  resolver: Resolver,
): Promise<string[]> {
  const names = fullNames(name, settings);
  for (const each of names) {
    const outcomes = await settleAll([
      family === 6 ? [] : resolver.resolve4(each),
      family === 4 ? [] : resolver.resolve6(each),
    ]);
    const found = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
    if (found.length > 0) return found;
    for (const outcome of outcomes)
      if (outcome.status === 'rejected' && !isMissing(outcome.reason)) throw outcome.reason;
  }
  throw missing('address', names);
}

/** In the order of resolv.conf(5): a name with fewer than `ndots` dots is tried by itself last. */
function fullNames(name: string, settings: string): string[] {
  if (name.endsWith('.')) return [name];
  const last = (pattern: RegExp): string | undefined => [...settings.matchAll(pattern)].at(-1)?.[1];
  const domains = last(/^[ \t]*(?:search|domain)\b([^#;\n]*)/gm)?.match(/[^\s.]\S*/g) ?? [];
  const dotsMin = Number(last(/^[ \t]*options\b[^#;\n]*\bndots:(\d+)/gm) ?? 1);
  const completed = domains.map((domain) => `${name}.${domain}`);
  return name.split('.').length > dotsMin ? [name, ...completed] : [...completed, name];
}
