// T1: what tenants cost on the way in. Two nodes get the same requests, each with a token and with the 100 series of one of 1,000 tenants.
// On one node the token is bound to all tenants. On the other it is not bound, so the node ignores the header that names the tenant.
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { timbalaLaunch } from '../test/support/servers.ts';
import { measureScenario } from './ingest.ts';
import type { LoadBody } from './load/generator.ts';
import type { Peer } from './peer.ts';
import { timbala } from './peers.ts';
import { type BenchOptions, loadOf, Measurements } from './run.ts';

const scenario = {
  name: 'T1 1,000 tenants × 100 series × 40',
  seriesCount: 100_000,
  scrapesCount: 40,
  connections: 10,
  samplesPerRequest: 100,
};
const secret = 'benchmark';
const bindings = { tenants: ['*'], without: undefined };
export const tenantServers = Object.keys(bindings);

function withToken(name: string, tenants: readonly string[] | undefined): Peer {
  const token = { name: 'proxy', sha256: createHash('sha256').update(secret).digest('hex'), roles: ['write'], tenants };
  const launch: Peer['launch'] = (options) => {
    const path = join(options.directory, 'web.yml');
    writeFileSync(path, JSON.stringify({ timbala: { tokens: [token] } }));
    return timbalaLaunch({ ...options, extraArguments: [`--web-config-file=${path}`] });
  };
  return { ...timbala(name), launch };
}

/** A connection sends the same series in the same order in each scrape. */
function withTenants(bodies: readonly LoadBody[]): LoadBody[] {
  const byShard = Map.groupBy(bodies, ({ shard }) => shard);
  const sentCounts = new Map<number, number>();
  return bodies.map((body) => {
    const sentCount = sentCounts.get(body.shard) ?? 0;
    sentCounts.set(body.shard, sentCount + 1);
    const tenantsCount = (byShard.get(body.shard)?.length ?? 0) / scenario.scrapesCount;
    const tenant = `team-${body.shard}-${sentCount % tenantsCount}`;
    return { ...body, headers: { authorization: `Bearer ${secret}`, 'x-scope-orgid': tenant } };
  });
}

export async function benchTenants(options: BenchOptions): Promise<Measurements> {
  const peers = Object.entries(bindings).map(([name, tenants]) => withToken(name, tenants));
  const { bodies, samplesCount } = loadOf(options, scenario);
  const measurements = new Measurements();
  await measureScenario({ ...options, peers }, scenario, { bodies: withTenants(bodies), samplesCount }, measurements);
  return measurements;
}
