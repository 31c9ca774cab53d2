// Discovery by Consul's catalog, with Prometheus's labels. It asks once in each `refresh_interval`.
import { Labels } from '../../model/index.ts';
import { hostAndPort } from '../../targets/index.ts';
import { JobClient } from '../client.ts';
import { type ConsulSettings, maskedUrl } from '../settings/index.ts';
import { type Poll, PolledSource, sanitized, type SourcePorts, type TargetSource } from './source.ts';

type Texts = Readonly<Record<string, string>> | null;

interface Instance {
  readonly Node: Readonly<{ Node: string; Address: string; Datacenter: string; Meta: Texts; TaggedAddresses: Texts }>;
  readonly Service: Readonly<{
    ID: string;
    Address: string;
    Port: number;
    Tags: string[] | null;
    Meta: Texts;
    Namespace?: string;
    Partition?: string;
  }>;
  readonly Checks: readonly Readonly<{ CheckID: string; Status: string }>[] | null;
}

/** An agent takes 200 connections from one address. */
const requestsMax = 8;

export function consulSource(given: ConsulSettings, jobPath: string, ports: SourcePorts): TargetSource {
  const { username, password, services, tags } = given;
  const token = given.token || ports.files.variable('CONSUL_HTTP_TOKEN');
  const logIn = {
    ...(username && { basic_auth: { username, password, username_file: '', password_file: '' } }),
    http_headers: {
      ...given.http_headers,
      ...(token && { 'x-consul-token': { values: [token], secrets: [], files: [] } }),
    },
  };
  const client = new JobClient({ ...given, ...logIn }, jobPath, ports);
  const server = given.server.includes('://') ? given.server : `${given.scheme}://${given.server}`;
  const common = [
    ...Object.entries({
      dc: given.datacenter,
      ns: given.namespace,
      partition: given.partition,
      stale: given.allow_stale ? 'true' : '',
    }),
    ...given.node_meta.map((pair) => ['node-meta', pair.join(':')]),
  ];
  const poll: Poll = async (stop) => {
    const get = (path: string, ...own: string[][]): Promise<unknown> => {
      const query = new URLSearchParams([...common, ...own].filter(([, value]) => value) as [string, string][]);
      return client.getJson(
        new URL(`${`/${given.path_prefix}/v1/`.replaceAll(/\/+/g, '/')}${path}?${query}`, server),
        stop,
      );
    };
    const catalog = (await get('catalog/services', ['filter', given.filter])) as Record<string, string[] | null>;
    const names = Object.keys(catalog).filter(
      (name) => (services.length === 0 || services.includes(name)) && tags.every((tag) => catalog[name]?.includes(tag)),
    );
    const targetsOf = async (name: string): Promise<Labels[]> => {
      const instances = await get(
        `health/service/${encodeURIComponent(name)}`,
        ['filter', given.health_filter],
        ...tags.map((tag) => ['tag', tag]),
      );
      return (instances as Instance[]).map((instance) => labelsOf(name, instance, given.tag_separator));
    };
    const found: Labels[][] = [];
    while (names.length > 0) found.push(...(await Promise.all(names.splice(0, requestsMax).map(targetsOf))));
    return found.flat();
  };
  return new PolledSource(`Consul at ${maskedUrl(server)}`, given.refresh_interval, poll, ports);
}

function labelsOf(name: string, { Node: node, Service: service, Checks: checks }: Instance, separator: string): Labels {
  const states = checks?.map(({ CheckID: id, Status: status }) =>
    /^_(?:node|service)_maintenance/.test(id) ? 'maintenance' : status,
  );
  const prefixed = (prefix: string, texts: Texts) =>
    Object.entries(texts ?? {}).map(([key, value]) => [prefix + sanitized(key), value]);
  const pairs = [
    ...Object.entries({
      address: node.Address,
      dc: node.Datacenter,
      health: ['maintenance', 'critical', 'warning'].find((state) => states?.includes(state)) ?? 'passing',
      namespace: service.Namespace,
      node: node.Node,
      partition: service.Partition,
      service: name,
      service_address: service.Address,
      service_id: service.ID,
      service_port: service.Port ?? 0,
      tags: separator + (service.Tags ?? []).join(separator) + separator,
    }),
    ...prefixed('metadata_', node.Meta),
    ...prefixed('service_metadata_', service.Meta),
    ...prefixed('tagged_address_', node.TaggedAddresses),
  ];
  const labels = Labels.of(pairs.map(([key, value]) => [`__meta_consul_${key}`, String(value ?? '')] as const));
  return labels.with('__address__', hostAndPort(service.Address || node.Address, service.Port ?? 0));
}
