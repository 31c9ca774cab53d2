// Discovery of a Docker daemon's containers, with Prometheus's labels.
import * as z from 'zod';
import { maskedUrl } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { JobClient } from '../client/job-client.ts';
import type { DockerSettings } from '../discovery-keys.ts';
import { DockerApi } from './docker-api.ts';
import {
  hostAndPort,
  ListedGroup,
  metaLabels,
  type Poll,
  PolledSource,
  type SourcePorts,
  type TargetSource,
} from './source.ts';

const text = z.string().catch('');
const texts = z.record(z.string(), z.string()).catch({});
const port = z.number().catch(0);
const flag = z.boolean().catch(false);
const endpointShape = z.object({ NetworkID: text, IPAddress: text, GlobalIPv6Address: text });
const containerShape = z.object({
  Id: z.string(),
  Names: z.array(z.string()).catch([]),
  Image: text,
  ImageID: text,
  Labels: texts,
  Ports: z.array(z.object({ IP: text, PrivatePort: port, PublicPort: port, Type: text })).catch([]),
  HostConfig: z.object({ NetworkMode: text }).catch({ NetworkMode: '' }),
  NetworkSettings: z.object({ Networks: z.record(z.string(), endpointShape.nullable()) }).catch({ Networks: {} }),
});
const networkShape = z.object({
  Id: z.string(),
  Name: text,
  Scope: text,
  Internal: flag,
  Ingress: flag,
  Labels: texts,
});

type Container = z.output<typeof containerShape>;
type Endpoint = z.output<typeof endpointShape>;
type Network = z.output<typeof networkShape>;

const localInCluster =
  'each member would find other containers through its own socket, so some would never be scraped; ' +
  'set host to an address that all members reach, or let a single node on this machine scrape and forward';

export function dockerSource(given: DockerSettings, jobPath: string, ports: SourcePorts): TargetSource {
  const [, socketPath] = /^unix:\/\/(.+)/.exec(given.host) ?? [];
  const base = socketPath ? 'http://docker/' : given.host.replace(/^tcp/, 'http').replace(/\/?$/, '/');
  const api = new DockerApi(new JobClient(given, jobPath, ports, socketPath), base);
  const filters = Array.from(
    Map.groupBy(given.filters, ({ name }) => name),
    ([name, all]) => [name, Object.fromEntries(all.flatMap(({ values }) => values.map((value) => [value, true])))],
  );
  const query = filters.length > 0 ? `?filters=${encodeURIComponent(JSON.stringify(Object.fromEntries(filters)))}` : '';
  const list = async <Item extends { Id: string }>(shape: z.ZodType<Item>, path: string, stop: AbortSignal) => {
    const { success, data } = z
      .array(shape)
      .nullable()
      .safeParse(await api.getJson(path, stop));
    if (!success) throw new Error('the response is not from Docker; check host');
    return new Map(data?.map((item) => [item.Id, item]));
  };
  const poll: Poll = async (stop) => {
    if (socketPath && ports.isShared) throw new Error(localInCluster);
    const containers = await list(containerShape, `containers/json${query}`, stop);
    const networks = await list(networkShape, 'networks', stop);
    const named = [...containers.values()].filter(({ Names }) => Names.length > 0);
    return named.flatMap((container) =>
      endpointsOf(container, containers)
        .slice(0, given.match_first_network ? 1 : Infinity)
        .flatMap((endpoint) => targetsOf(container, endpoint, networks.get(endpoint.NetworkID), given)),
    );
  };
  return new PolledSource(`Docker at ${maskedUrl(given.host)}`, given.refresh_interval, poll, ports);
}

/** In the order of their networks' names. A container without any may share those of another. */
function endpointsOf(container: Container, all: ReadonlyMap<string, Container>): Endpoint[] {
  const chain = new Set([container]);
  for (const { NetworkSettings, HostConfig } of chain) {
    const own = Object.entries(NetworkSettings.Networks).sort(([a], [b]) => (a < b ? -1 : 1));
    if (own.length > 0) return own.flatMap(([, endpoint]) => endpoint ?? []);
    chain.add(all.get(HostConfig.NetworkMode.replace(/^container:/, '')) ?? container);
  }
  return [];
}

function targetsOf(container: Container, endpoint: Endpoint, network: Network | undefined, given: DockerSettings) {
  const ip = endpoint.IPAddress || endpoint.GlobalIPv6Address;
  const mode = container.HostConfig.NetworkMode;
  const { Id, Names, Image, ImageID } = container;
  const common = [
    ...metaLabels('docker_container', { id: Id, name: Names[0], image: Image, image_id: ImageID, network_mode: mode }),
    ...metaLabels('docker_container_label', container.Labels),
    ...metaLabels('docker_network', { ip, id: network?.Id, name: network?.Name, scope: network?.Scope }),
    ...metaLabels('docker_network', { internal: network?.Internal, ingress: network?.Ingress }),
    ...metaLabels('docker_network_label', network?.Labels ?? {}),
  ];
  const at = (address: string, ofPort = {}): ListedGroup =>
    new ListedGroup([address], Labels.of([...common, ...metaLabels('docker_port', ofPort)]));
  const exposed = container.Ports.filter(({ Type }) => Type === 'tcp').map(({ PrivatePort, PublicPort, IP }) =>
    at(hostAndPort(ip, PrivatePort), {
      private: PrivatePort,
      ...(PublicPort > 0 && { public: PublicPort, public_ip: IP }),
    }),
  );
  return exposed.length > 0
    ? exposed
    : [at(mode === 'host' ? given.host_networking_host : hostAndPort(ip, given.port))];
}
