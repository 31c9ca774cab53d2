// Discovery by Consul's catalog, with Prometheus's labels. It asks once in each `refresh_interval`.
import { resolve } from 'node:path';
import * as z from 'zod';
import { errorText, maskedUrl, reportIfBug } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { JobClient } from '../client/job-client.ts';
import type { ConsulSettings } from '../discovery-keys.ts';
import type { LogInSettings } from '../log-in.ts';
import {
  hostAndPort,
  ListedGroup,
  type Poll,
  PolledSource,
  sanitized,
  type SourcePorts,
  type TargetSource,
} from './source.ts';

const text = z.string().catch('');
const texts = z.record(z.string(), z.string()).nullish();
const tagList = z.array(z.string()).nullish();
const catalogShape = z.record(z.string(), tagList);
const instanceShape = z.object({
  Node: z.object({ Node: text, Address: text, Datacenter: text, Meta: texts, TaggedAddresses: texts }),
  Service: z.object({
    ID: text,
    Address: text,
    Port: z.number().catch(0),
    Tags: tagList,
    Meta: texts,
    Namespace: text,
    Partition: text,
  }),
  Checks: z.array(z.object({ CheckID: text, Status: text })).nullish(),
});
const instancesShape = z.array(instanceShape).nullable();

type Texts = z.output<typeof texts>;
type Instance = z.output<typeof instanceShape>;

/** An agent takes 200 connections from one address. */
const requestsMax = 8;

/** The token is that of the job, or else the one that Consul's own tools would take from the environment. */
function logInOf(given: ConsulSettings, { files }: SourcePorts): LogInSettings {
  const { username, password } = given;
  const file = given.token ? undefined : files.variable('CONSUL_HTTP_TOKEN_FILE');
  const token = file ? undefined : given.token || files.variable('CONSUL_HTTP_TOKEN');
  const header = { values: token ? [token] : [], secrets: [], files: file ? [resolve(file)] : [] };
  return {
    ...given,
    ...(username && { basic_auth: { username, password, username_file: '', password_file: '' } }),
    http_headers: { ...given.http_headers, ...((token || file) && { 'x-consul-token': header }) },
  };
}

/** A service whose request fails keeps its own last targets. */
export function consulSource(given: ConsulSettings, jobPath: string, ports: SourcePorts): TargetSource {
  const { services, tags, filter } = given;
  const client = new JobClient(logInOf(given, ports), jobPath, ports);
  const server = given.server.includes('://') ? given.server : `${given.scheme}://${given.server}`;
  const common = [
    ...Object.entries({
      dc: given.datacenter,
      ns: given.namespace || ports.files.variable('CONSUL_NAMESPACE'),
      partition: given.partition || ports.files.variable('CONSUL_PARTITION'),
      stale: given.allow_stale ? 'true' : '',
    }),
    ...given.node_meta.map((pair) => ['node-meta', pair.join(':')]),
  ];
  const get = async <Content>(shape: z.ZodType<Content>, path: string, own: string[][], stop: AbortSignal) => {
    const query = new URLSearchParams([...common, ...own].filter(([, value]) => value) as [string, string][]);
    const prefix = new URL(server).pathname.slice(1) || given.path_prefix;
    const url = new URL(`${`/${prefix}/v1/`.replaceAll(/\/+/g, '/')}${path}?${query}`, server);
    const parsed = shape.safeParse(await client.getJson(url, stop));
    if (!parsed.success) throw new Error('the response is not from Consul; check server and path_prefix');
    return parsed.data;
  };
  const namesOf = async (stop: AbortSignal): Promise<string[]> => {
    // Consul finds a named service whatever its case, and the catalog may be large.
    if (services.length > 0 && tags.length === 0 && !filter) return [...new Set(services)];
    const catalog = await get(catalogShape, 'catalog/services', [['filter', filter]], stop);
    return Object.keys(catalog).filter(
      (name) => (services.length === 0 || services.includes(name)) && tags.every((tag) => catalog[name]?.includes(tag)),
    );
  };
  const known = new Map<string, ListedGroup[]>();
  const poll: Poll = async (stop, fail) => {
    const names = await namesOf(stop);
    const left = names.values();
    const askInTurn = async (): Promise<void> => {
      for (const name of left) {
        try {
          const own = [['filter', given.health_filter], ...tags.map((tag) => ['tag', tag])];
          const instances = (await get(instancesShape, `health/service/${encodeURIComponent(name)}`, own, stop)) ?? [];
          known.set(
            name,
            instances.map((instance) => ListedGroup.of(labelsOf(name, instance, given.tag_separator))),
          );
        } catch (error) {
          reportIfBug(error);
          if (stop.aborted) return;
          fail(`service ${name}: ${errorText(error)}`);
        }
      }
    };
    await Promise.all(Array.from({ length: requestsMax }, askInTurn));
    for (const name of new Set(known.keys()).difference(new Set(names))) known.delete(name);
    return names.flatMap((name) => known.get(name) ?? []);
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
      service_port: service.Port,
      tags: separator + (service.Tags ?? []).join(separator) + separator,
    }),
    ...prefixed('metadata_', node.Meta),
    ...prefixed('service_metadata_', service.Meta),
    ...prefixed('tagged_address_', node.TaggedAddresses),
  ];
  const labels = Labels.of(pairs.map(([key, value]) => [`__meta_consul_${key}`, String(value)] as const));
  return labels.with('__address__', hostAndPort(service.Address || node.Address, service.Port));
}
