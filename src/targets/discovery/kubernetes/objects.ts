// The objects of Kubernetes, as far as discovery reads them. All else is cut off when they arrive: it is most of a pod.
import * as z from 'zod';

const text = z.string().default('').catch('');
const number = z.number().optional().catch(undefined);
const flag = z.boolean().optional().catch(undefined);
const texts = z.record(z.string(), z.string()).default({}).catch({});
const many = <Shape extends z.ZodRawShape>(shape: Shape) => z.array(z.object(shape)).default([]).catch([]);
const part = <Shape extends z.ZodRawShape>(shape: Shape) => z.preprocess((given) => given ?? {}, z.object(shape));

const metadata = part({
  name: text,
  namespace: text,
  uid: text,
  labels: texts,
  annotations: texts,
  ownerReferences: many({ kind: text, name: text, controller: flag }),
});
const conditions = many({ type: text, status: text });
const containers = many({
  name: text,
  image: text,
  ports: many({ name: text, containerPort: number, protocol: text }),
});
const containerStatuses = many({ name: text, containerID: text });
const ports = many({ name: text, port: number, protocol: text, appProtocol: text });
const endpoint = { hostname: text, nodeName: text, targetRef: part({ kind: text, namespace: text, name: text }) };
const addresses = many({ ip: text, ...endpoint });

const kind = <Shape extends z.ZodRawShape>(api: string, plural: string, shape: Shape, hasNamespace = true) => ({
  api,
  plural,
  hasNamespace,
  shape: z.object({ metadata, ...shape }),
});

export const objectKinds = {
  pod: kind('api/v1', 'pods', {
    spec: part({ nodeName: text, containers, initContainers: containers }),
    status: part({
      podIP: text,
      hostIP: text,
      phase: text,
      conditions,
      containerStatuses,
      initContainerStatuses: containerStatuses,
    }),
  }),
  service: kind('api/v1', 'services', {
    spec: part({
      type: text,
      clusterIP: text,
      externalName: text,
      loadBalancerIP: text,
      ports,
      ipFamilyPolicy: text,
      ipFamilies: z.array(text).default([]).catch([]),
    }),
    status: part({ loadBalancer: part({ ingress: many({ ip: text }) }) }),
  }),
  endpoints: kind('api/v1', 'endpoints', { subsets: many({ addresses, notReadyAddresses: addresses, ports }) }),
  endpointslice: kind('apis/discovery.k8s.io/v1', 'endpointslices', {
    addressType: text,
    ports,
    endpoints: many({
      addresses: z.array(text).default([]).catch([]),
      conditions: part({ ready: flag, serving: flag, terminating: flag }),
      zone: text,
      deprecatedTopology: texts,
      ...endpoint,
    }),
  }),
  ingress: kind('apis/networking.k8s.io/v1', 'ingresses', {
    spec: part({
      ingressClassName: text,
      tls: many({ hosts: z.array(text).default([]).catch([]) }),
      rules: many({ host: text, http: part({ paths: many({ path: text }) }) }),
    }),
  }),
  node: kind(
    'api/v1',
    'nodes',
    {
      spec: part({ providerID: text }),
      status: part({
        conditions,
        addresses: many({ type: text, address: text }),
        daemonEndpoints: part({ kubeletEndpoint: part({ Port: number }) }),
      }),
    },
    false,
  ),
  namespace: kind('api/v1', 'namespaces', {}, false),
  replicaset: kind('apis/apps/v1', 'replicasets', {}),
  job: kind('apis/batch/v1', 'jobs', {}),
};

export type ObjectKind = keyof typeof objectKinds;
export type KubernetesObject<Kind extends ObjectKind = ObjectKind> = z.output<(typeof objectKinds)[Kind]['shape']>;

export const objectKey = ({ namespace, name }: { readonly namespace: string; readonly name: string }): string =>
  `${namespace}/${name}`;

/** As JSON, an object takes a third of the memory, and its size is known. It is read only when targets are made of it. */
export class HeldObject {
  readonly json: string;
  /** False once it has changed or gone. */
  isCurrent = true;

  constructor(object: KubernetesObject) {
    this.json = JSON.stringify(object);
  }

  read<Kind extends ObjectKind>(): KubernetesObject<Kind> {
    return JSON.parse(this.json) as KubernetesObject<Kind>;
  }
}
