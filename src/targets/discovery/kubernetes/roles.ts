// The targets of an object of Kubernetes in each of the six roles, with the labels that Prometheus gives them. Here their names lack the
// prefix __meta_kubernetes_.
import { remembering } from '../../../base/index.ts';
import type { KubernetesRole } from '../../discovery-keys.ts';
import { hostAndPort, sanitized } from '../source.ts';
import { type TargetFields, LayeredTarget } from './layered-target.ts';
import type { KubernetesObject, ObjectKind } from './objects.ts';

export interface RelatedObjects {
  /** Nodes are watched, so a pod on an unknown one is left out. */
  readonly needsNode: boolean;
  readonly namesJob: boolean;
  /** Undefined also if the kind is not watched. Equal questions get the same object. */
  find<Kind extends ObjectKind>(kind: Kind, namespace: string, name: string): KubernetesObject<Kind> | undefined;
}

/** Of one target. */
type Layers = readonly TargetFields[];
type Pod = KubernetesObject<'pod'>;

const addressOf = (host: string, port: number | undefined): TargetFields => ({
  __address__: port === undefined ? host : hostAndPort(host, port),
});

/** A large cluster has millions of labels, but few names. */
const namesAfter = remembering((prefix) => remembering((key) => prefix + sanitized(key)));

function mapFields(prefix: string, presentPrefix: string, texts: Readonly<Record<string, string>>): TargetFields {
  const nameOf = namesAfter(prefix);
  const presentOf = namesAfter(presentPrefix);
  const fields: Record<string, string> = {};
  for (const [key, value] of Object.entries(texts)) {
    fields[nameOf(key)] = value;
    fields[presentOf(key)] = 'true';
  }
  return fields;
}

function objectFields(kind: ObjectKind, object: KubernetesObject | undefined): Layers {
  if (!object) return [];
  const { name, labels, annotations } = object.metadata;
  return [
    kind === 'namespace' ? {} : { [`${kind}_name`]: name },
    mapFields(`${kind}_label_`, `${kind}_labelpresent_`, labels),
    mapFields(`${kind}_annotation_`, `${kind}_annotationpresent_`, annotations),
  ];
}

const controllerOf = (object: KubernetesObject | undefined) =>
  object?.metadata.ownerReferences.find(({ controller }) => controller);

function podFields(pod: Pod, { find, namesJob }: RelatedObjects): TargetFields {
  const { metadata, spec, status } = pod;
  const controller = controllerOf(pod);
  const ownerThrough = (between: 'replicaset' | 'job', wanted: string): string | undefined => {
    const owner =
      controller?.kind.toLowerCase() === between
        ? controllerOf(find(between, metadata.namespace, controller.name))
        : undefined;
    return owner?.kind === wanted ? owner.name : undefined;
  };
  return {
    pod_ip: status.podIP,
    pod_host_ip: status.hostIP,
    pod_phase: status.phase,
    pod_ready: status.conditions.find(({ type }) => type === 'Ready')?.status.toLowerCase() ?? 'unknown',
    pod_node_name: spec.nodeName,
    pod_uid: metadata.uid,
    pod_controller_kind: controller?.kind,
    pod_controller_name: controller?.name,
    pod_deployment_name: ownerThrough('replicaset', 'Deployment'),
    pod_cronjob_name: ownerThrough('job', 'CronJob'),
    pod_job_name: namesJob && controller?.kind === 'Job' ? controller.name : undefined,
  };
}

/** One for each port of a container, or for the container if it has none. */
const containerPorts = ({ spec }: Pod) =>
  [...spec.containers, ...spec.initContainers].flatMap(({ name, image, ports }, index) =>
    (ports.length > 0 ? ports : [undefined]).map((port) => ({
      pod_container_name: name,
      pod_container_image: image,
      pod_container_init: index >= spec.containers.length,
      pod_container_port_name: port?.name,
      pod_container_port_number: port?.containerPort,
      pod_container_port_protocol: port?.protocol,
    })),
  );

interface ServedPort {
  readonly ip: string;
  readonly port: KubernetesObject<'endpointslice'>['ports'][number];
  readonly endpoint: Pick<KubernetesObject<'endpointslice'>['endpoints'][number], 'nodeName' | 'targetRef'>;
  readonly fields: TargetFields;
}

/** Adds what is known of the pods behind a service, and a target for each of their further ports. */
function withPods(served: readonly ServedPort[], related: RelatedObjects): Layers[] {
  const byPod = Map.groupBy(served, ({ endpoint: { targetRef: to } }) =>
    to.kind === 'Pod' ? related.find('pod', to.namespace, to.name) : undefined,
  );
  return [...byPod].flatMap(([pod, own]) => {
    const ofPod = pod ? [...objectFields('pod', pod), podFields(pod, related)] : [];
    const ports = pod ? containerPorts(pod).filter((each) => each.pod_container_port_number !== undefined) : [];
    const targets = own.map(({ ip, port, fields, endpoint: { nodeName, targetRef } }): Layers => {
      const node = related.find('node', '', nodeName || (targetRef.kind === 'Node' ? targetRef.name : ''));
      const equal = ports.filter((each) => each.pod_container_port_number === port.port);
      const container = equal.find((each) => each.pod_container_name === equal.at(-1)?.pod_container_name);
      return [addressOf(ip, port.port), fields, ...objectFields('node', node), ...ofPod, container ?? {}];
    });
    if (!pod?.status.podIP) return targets;
    const further = ports.filter((each) => !own.some(({ port }) => port.port === each.pod_container_port_number));
    return [
      ...targets,
      ...further.map((each) => [addressOf(pod.status.podIP, each.pod_container_port_number), ...ofPod, each]),
    ];
  });
}

const nodeAddressTypes = ['InternalIP', 'InternalDNS', 'ExternalIP', 'ExternalDNS', 'LegacyHostIP', 'Hostname'];

const roles: {
  readonly [Role in KubernetesRole]: (
    object: KubernetesObject<Role>,
    related: RelatedObjects,
  ) => (TargetFields | Layers)[];
} = {
  node({ metadata, spec, status }) {
    const [first] = nodeAddressTypes.flatMap((wanted) => status.addresses.filter(({ type }) => type === wanted));
    if (!first) return [];
    const listed = Object.fromEntries([
      ...status.addresses.toReversed().map(({ type, address }) => [`node_address_${sanitized(type)}`, address]),
      ...status.conditions.map((each) => [
        `node_condition_${sanitized(each.type.toLowerCase())}`,
        each.status.toLowerCase(),
      ]),
    ]);
    const address = addressOf(first.address, status.daemonEndpoints.kubeletEndpoint.Port ?? 0);
    return [{ ...address, ...listed, instance: metadata.name, node_provider_id: spec.providerID }];
  },

  pod(pod, related) {
    const { podIP, containerStatuses, initContainerStatuses } = pod.status;
    const node = related.find('node', '', pod.spec.nodeName);
    if (podIP === '' || (related.needsNode && !node)) return [];
    const common = [podFields(pod, related), ...objectFields('node', node)];
    const statuses = [...containerStatuses, ...initContainerStatuses];
    return containerPorts(pod).map((each) => [
      addressOf(podIP, each.pod_container_port_number),
      ...common,
      each,
      { pod_container_id: statuses.find(({ name }) => name === each.pod_container_name)?.containerID },
    ]);
  },

  service({ metadata, spec, status }) {
    const balancers = status.loadBalancer.ingress.flatMap(({ ip }) => ip || []).join();
    return spec.ports.map(({ name, port, protocol }) => ({
      ...addressOf(`${metadata.name}.${metadata.namespace}.svc`, port),
      ...(spec.type === 'ExternalName'
        ? { service_external_name: spec.externalName }
        : { service_cluster_ip: spec.clusterIP }),
      ...(spec.type === 'LoadBalancer' && {
        service_loadbalancer_ip: spec.loadBalancerIP,
        service_loadbalancer_ips: balancers && `,${balancers},`,
      }),
      service_port_name: name,
      service_port_number: port,
      service_port_protocol: protocol,
      service_type: spec.type,
    }));
  },

  endpoints({ metadata, subsets }, related) {
    const ofService = objectFields('service', related.find('service', metadata.namespace, metadata.name));
    const served = subsets.flatMap(({ addresses, notReadyAddresses, ports }) =>
      [...addresses, ...notReadyAddresses].flatMap((endpoint, index) =>
        ports.map((port) => {
          const fields = {
            endpoint_address_target_kind: endpoint.targetRef.kind,
            endpoint_address_target_name: endpoint.targetRef.name,
            endpoint_hostname: endpoint.hostname,
            endpoint_node_name: endpoint.nodeName,
            endpoint_port_name: port.name,
            endpoint_port_protocol: port.protocol,
            endpoint_ready: index < addresses.length,
          };
          return { ip: endpoint.ip, port, endpoint, fields };
        }),
      ),
    );
    return withPods(served, related).map((layers) => layers.concat(ofService));
  },

  endpointslice({ metadata, addressType, endpoints, ports }, related) {
    const service = related.find('service', metadata.namespace, metadata.labels['kubernetes.io/service-name'] ?? '');
    // Such a service has each pod in two slices.
    if (
      service?.spec.ipFamilyPolicy.endsWith('DualStack') &&
      (service.spec.ipFamilies[0] ?? addressType) !== addressType
    )
      return [];
    const served = endpoints.flatMap((endpoint) =>
      ports.flatMap((port) => {
        const fields = {
          ...mapFields(
            'endpointslice_endpoint_topology_',
            'endpointslice_endpoint_topology_present_',
            endpoint.deprecatedTopology,
          ),
          endpointslice_address_target_kind: endpoint.targetRef.kind,
          endpointslice_address_target_name: endpoint.targetRef.name,
          endpointslice_endpoint_conditions_ready: endpoint.conditions.ready,
          endpointslice_endpoint_conditions_serving: endpoint.conditions.serving,
          endpointslice_endpoint_conditions_terminating: endpoint.conditions.terminating,
          endpointslice_endpoint_hostname: endpoint.hostname,
          endpointslice_endpoint_node_name: endpoint.nodeName,
          endpointslice_endpoint_zone: endpoint.zone,
          endpointslice_port: port.port,
          endpointslice_port_app_protocol: port.appProtocol,
          endpointslice_port_name: port.name,
          endpointslice_port_protocol: port.protocol,
        };
        return endpoint.addresses.map((ip) => ({ ip, port, endpoint, fields }));
      }),
    );
    const common = [...objectFields('service', service), { endpointslice_address_type: addressType }];
    return withPods(served, related).map((layers) => layers.concat(common));
  },

  ingress({ spec }) {
    const secured = new Set(spec.tls.flatMap(({ hosts }) => hosts));
    return spec.rules.flatMap(({ host, http: { paths } }) =>
      (paths.length > 0 ? paths : [{ path: '' }]).map(({ path }) => ({
        __address__: host,
        ingress_class_name: spec.ingressClassName,
        ingress_host: host,
        ingress_path: path || '/',
        ingress_scheme: secured.has(host) || secured.has(host.replace(/^[^.]*/, '*')) ? 'https' : 'http',
      })),
    );
  },
};

export function targetsOfObject<Role extends KubernetesRole>(
  role: Role,
  object: KubernetesObject,
  related: RelatedObjects,
): LayeredTarget[] {
  const { namespace } = object.metadata;
  const common: Layers = [
    { namespace },
    ...objectFields(role, object),
    ...objectFields('namespace', related.find('namespace', '', namespace)),
  ];
  return roles[role](object as KubernetesObject<Role>, related).map((own) => new LayeredTarget(common.concat(own)));
}
