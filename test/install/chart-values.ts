// Values for the chart: those of docs/operating/kubernetes.md, and sets that use all others.
import { parse } from 'yaml';
import { pages } from '../support/documented-commands.ts';

export const chartPage = pages.find(({ file }) => file.endsWith('kubernetes.md'))?.text ?? '';
export const blocks = [...chartPage.matchAll(/^```yaml\n([^]*?)^```/gm)].map(([, text = '']) => text);
export const [sizes, secured, rules, zones, demanded, watched, scraping] = blocks.map((text) => parse(text));
export const certified = { ...secured, security: { ...secured.security, clientCertificates: true } };
/** Text that YAML or Helm would take for something else. */
export const awkward = 'a: "b" #c {{ .d }}\n---\n e';
/** Values that every chart has had. */
export const earlierValues = {
  ...certified,
  ...zones,
  replicas: 6,
  volume: { size: '2Ti', storageClass: '1' },
  config: `rule_files: []\n# ${awkward}`,
  ruleFiles: { '1': awkward },
  options: { 'http-cors-origin': awkward, 'http-admin': false, processors: 4 },
  env: [{ name: 'AWS_REGION', value: awkward }],
  ingress: { host: 'metrics.example', className: 'proxy', annotations: { note: awkward }, tlsSecret: 'public' },
  serviceMonitor: {
    enabled: true,
    labels: { release: 'prometheus' },
    endpoint: { tlsConfig: { serverName: 'timbala' }, relabelings: [{ targetLabel: 'site', replacement: 'north' }] },
  },
};

const container = {
  image: 'helper',
  args: [awkward],
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
};
const annotations = { note: awkward };
const has = (key: string): object => ({ matchExpressions: [{ key, operator: 'Exists' }] });

/** The values that came later. */
export const laterValues = {
  ...demanded,
  ...watched,
  image: { registry: 'registry.example', repository: 'timbala', tag: '1', pullPolicy: 'Always' },
  resources: { requests: { memory: '1Gi', 'ephemeral-storage': '1Gi' }, limits: { cpu: 2 } },
  envFrom: [{ secretRef: { name: 'proxy' } }],
  extraVolumes: [{ name: 'scratch', emptyDir: { sizeLimit: '1Gi' } }],
  extraVolumeMounts: [{ name: 'scratch', mountPath: '/tmp/' }],
  extraContainers: [{ ...container, name: 'beside', ports: [{ containerPort: 4180 }] }],
  initContainers: [{ ...container, name: 'first' }],
  imagePullSecrets: [{ name: 'mirror' }],
  priorityClassName: 'high',
  podAnnotations: { later: awkward },
  podLabels: { site: '1' },
  annotations,
  nodeSelector: { pool: 'storage' },
  tolerations: [{ key: 'pool', operator: 'Exists' }],
  affinity: {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [has('ssd'), has('nvme')] } },
  },
  podSecurityContext: { runAsUser: 1_000_680_000, runAsGroup: null },
  securityContext: { readOnlyRootFilesystem: false },
  readinessProbe: { periodSeconds: 2 },
  livenessProbe: { tcpSocket: { port: 'http' }, initialDelaySeconds: 0 },
  startupProbe: { failureThreshold: 60 },
  serviceAccount: { create: true, annotations },
  service: {
    type: 'LoadBalancer',
    annotations,
    labels: { site: '1' },
    nodePort: 30_080,
    externalTrafficPolicy: 'Local',
    loadBalancerClass: 'example/inner',
    loadBalancerSourceRanges: ['192.0.2.0/24'],
  },
};

export const stackName = 'k-kube-prometheus-stack-prometheus';
export const inStack = { prometheusOperator: { prometheus: stackName }, serviceAccount: { name: stackName } };
