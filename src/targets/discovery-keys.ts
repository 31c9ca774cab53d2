// The sections that say where targets come from, with Prometheus's keys. They are apart from the code of their discoveries, which the main
// thread never loads.
import * as z from 'zod';
import { minuteMs, secondMs } from '../base/index.ts';
import {
  anyText,
  duration,
  durationOr,
  filledText,
  flag,
  list,
  oneOf,
  optionalText,
  section,
  textMap,
  wholeNumber,
} from '../documents/yaml/index.ts';
import { httpUrl, logInKeys } from './log-in.ts';

const off = flag.default(false);

const role = oneOf('node', 'pod', 'service', 'endpoints', 'endpointslice', 'ingress');
export type KubernetesRole = z.output<typeof role>;

/** The further kinds of objects that a role reads, and may select. */
const relatedRoles: Partial<Record<KubernetesRole, KubernetesRole[]>> = {
  pod: ['node'],
  endpoints: ['pod', 'service'],
  endpointslice: ['pod', 'service'],
};

const kubernetes = section({
  role,
  api_server: anyText
    .transform((given) => (given.includes('://') ? given : `http://${given}`))
    .pipe(httpUrl)
    .optional(),
  kubeconfig_file: z
    .literal(
      '',
      'is not supported; set api_server, tls_config and authorization, or use file_sd_configs or http_sd_configs',
    )
    .optional(),
  namespaces: section({ own_namespace: off, names: list(anyText) }).optional(),
  selectors: list(section({ role, label: optionalText, field: optionalText })),
  attach_metadata: section({ node: off, namespace: off, deployment: off, job: off, cronjob: off }).optional(),
  ...logInKeys,
})
  .refine(
    ({ role: own, selectors }) =>
      new Set(selectors.map((each) => each.role)).size === selectors.length &&
      selectors.every((each) => each.role === own || relatedRoles[own]?.includes(each.role)),
    { path: ['selectors'], message: 'expected at most one for each kind of object that this role reads' },
  )
  .refine(
    (given) =>
      given.api_server !== undefined ||
      !(
        given.tls_config ||
        given.authorization ||
        given.basic_auth ||
        given.bearer_token ||
        given.bearer_token_file ||
        given.oauth2
      ),
    "authentication and tls_config need api_server; without it, the pod's service account is used",
  );
export type KubernetesSettings = z.output<typeof kubernetes>;

const consul = section({
  server: anyText.default('localhost:8500'),
  scheme: oneOf('http', 'https').default('http'),
  path_prefix: optionalText,
  token: optionalText,
  username: optionalText,
  password: optionalText,
  datacenter: optionalText,
  namespace: optionalText,
  partition: optionalText,
  services: list(anyText),
  tags: list(anyText),
  node_meta: textMap,
  filter: optionalText,
  health_filter: optionalText,
  tag_separator: anyText.default(','),
  allow_stale: flag.default(true),
  refresh_interval: durationOr(30 * secondMs),
  ...logInKeys,
});
export type ConsulSettings = z.output<typeof consul>;

const targetFiles = section({
  files: list(anyText.regex(/\.(?:json|ya?ml)$/i, 'expected a name that ends with .json, .yml or .yaml')),
  /** Without effect: files are read every two seconds. */
  refresh_interval: duration.optional(),
});

const http = section({ url: httpUrl, refresh_interval: durationOr(minuteMs), ...logInKeys });

const dnsNames = section({
  names: list(anyText),
  type: anyText
    .toUpperCase()
    .pipe(z.enum(['SRV', 'A', 'AAAA'], 'expected SRV, A or AAAA'))
    .default('SRV'),
  port: wholeNumber.default(0),
  refresh_interval: durationOr(30 * secondMs),
}).refine(({ type, port }) => type === 'SRV' || (port > 0 && port < 65_536), 'this type needs a port');

const filters = () =>
  list(section({ name: filledText, values: z.array(anyText, 'expected a list').min(1, 'expected at least one') }));
const portOr = (usual: number) => wholeNumber.refine((port) => port < 65_536, 'expected a port').default(usual);

const docker = section({
  host: anyText.refine(
    (given) => /^(?:unix|tcp|https?):\/\/./.test(given) && URL.canParse(given),
    'expected unix:///PATH, or a URL that begins with tcp://, http:// or https://',
  ),
  port: portOr(80),
  filters: filters(),
  host_networking_host: anyText.default('localhost'),
  match_first_network: flag.default(true),
  refresh_interval: durationOr(minuteMs),
  ...logInKeys,
});
export type DockerSettings = z.output<typeof docker>;

const ec2 = section({
  region: anyText.regex(/^[\w-]*$/, 'expected a region such as eu-west-1').default(''),
  endpoint: httpUrl.optional(),
  access_key: optionalText,
  secret_key: optionalText,
  profile: optionalText,
  role_arn: optionalText,
  external_id: optionalText,
  port: portOr(80),
  filters: filters(),
  refresh_interval: durationOr(minuteMs),
  ...logInKeys,
});
export type Ec2Settings = z.output<typeof ec2>;

/** Also the form of the files, and of the answers over HTTP. */
export const targetGroups = list(section({ targets: list(anyText), labels: textMap }));

interface DiscoveryKind {
  readonly keys: z.ZodType;
  /**
   * Whether the Prometheus Operator's jobs and Alertmanagers may use it. Anyone who can create a monitor writes those. So it must be false
   * if the discovery acts with rights of the node that confined-files.ts does not withhold, such as a socket or a role in the cloud.
   */
  readonly isOpenToOperator: boolean;
}

/** Each kind has its source in the table of discovery/discoveries.ts. */
const kinds = {
  static_configs: { keys: targetGroups, isOpenToOperator: true },
  file_sd_configs: { keys: list(targetFiles), isOpenToOperator: true },
  dns_sd_configs: { keys: list(dnsNames), isOpenToOperator: true },
  http_sd_configs: { keys: list(http), isOpenToOperator: true },
  kubernetes_sd_configs: { keys: list(kubernetes), isOpenToOperator: true },
  consul_sd_configs: { keys: list(consul), isOpenToOperator: true },
  docker_sd_configs: { keys: list(docker), isOpenToOperator: false },
  ec2_sd_configs: { keys: list(ec2), isOpenToOperator: false },
} satisfies Record<`${string}_configs`, DiscoveryKind>;

/** To be spread into a job. */
export const discoveries = Object.fromEntries(Object.entries(kinds).map(([name, { keys }]) => [name, keys])) as {
  readonly [Name in keyof typeof kinds]: (typeof kinds)[Name]['keys'];
};

/** Throws if these settings, which the Operator has written, have a discovery that is not open to it. */
export function refuseClosedDiscoveries(written: unknown): void {
  for (const [name, { isOpenToOperator }] of Object.entries(kinds))
    if (!isOpenToOperator && written instanceof Object && name in written)
      throw new Error(`${name}: this service discovery is not supported for the Operator; use the node's own file`);
}

export type DiscoveriesSettings = z.output<z.ZodObject<typeof discoveries>>;
