// Look-ups in DNS that apply the search domains of the machine, so that the short names of Kubernetes work.
import { lookup, Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { errorMessage, hasCode, secondMs, TimbalaError } from '../../base/index.ts';
import type { DnsAddress } from '../../ports/index.ts';

/** Throws DNS_FAILED. */
export async function lookUp(name: string, type: 'SRV' | 'A' | 'AAAA'): Promise<DnsAddress[]> {
  try {
    if (type === 'SRV') {
      // Windows has no such file.
      const settings = await readFile('/etc/resolv.conf', 'utf8').catch(() => '');
      return await findService(name, settings, new Resolver({ timeout: 2 * secondMs, tries: 2 }));
    }
    // The system's resolver knows the search domains itself, and the hosts file. It can't find SRV records.
    const found = await lookup(name, { all: true, family: type === 'A' ? 4 : 6 });
    return found.map(({ address: host }) => ({ host }));
  } catch (cause) {
    throw new TimbalaError('DNS_FAILED', errorMessage(cause), { cause });
  }
}

/** The records of the first full name that has any. A failure does not end the search, as in Prometheus. `settings`: resolv.conf. */
export async function findService(name: string, settings: string, resolver: Resolver): Promise<DnsAddress[]> {
  const names = fullNames(name, settings);
  let failure: unknown;
  for (const each of names) {
    try {
      return (await resolver.resolveSrv(each)).map(({ name: host, port }) => ({ host, port }));
    } catch (error) {
      if (!hasCode(error, 'ENOTFOUND', 'ENODATA')) failure ??= error;
    }
  }
  const missing = new Error(`there is no SRV record for ${names.join(', ')}; check the name`);
  throw failure ?? Object.assign(missing, { code: 'ENOTFOUND' });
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
