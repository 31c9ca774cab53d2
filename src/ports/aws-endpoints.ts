// The URL of a service of AWS, by the rules of AWS's own libraries. Their table of partitions would load 20 MB of code, so this file has
// its own, and a test compares the two.

/** The beginning of the names of a partition's regions, its domain, and its domain with IPv6. */
const partitions: readonly (readonly [regions: string, domain: string, dualStackDomain: string])[] = [
  ['cn-', 'amazonaws.com.cn', 'api.amazonwebservices.com.cn'],
  ['eusc-', 'amazonaws.eu', 'api.amazonwebservices.eu'],
  ['us-iso-', 'c2s.ic.gov', 'api.aws.ic.gov'],
  ['us-isob-', 'sc2s.sgov.gov', 'api.aws.scloud'],
  ['eu-isoe-', 'cloud.adc-e.uk', 'api.cloud-aws.adc-e.uk'],
  ['us-isof-', 'csp.hci.ic.gov', 'api.aws.hci.ic.gov'],
];
const usualPartition = ['', 'amazonaws.com', 'api.aws'] as const;

export interface AwsEndpointKind {
  readonly isFips: boolean;
  readonly isDualStack: boolean;
}

type Settings = Readonly<Record<string, string | undefined>>;

/** A variable wins over the profile, whose keys are in capitals. */
export function awsEndpointKind(variables: Settings, profile: Settings = {}): AwsEndpointKind {
  const isOn = (name: string): boolean => (variables[`AWS_${name}`] || profile[name])?.toLowerCase() === 'true';
  return { isFips: isOn('USE_FIPS_ENDPOINT'), isDualStack: isOn('USE_DUALSTACK_ENDPOINT') };
}

export function awsEndpoint(service: 'ec2' | 'sts' | 's3', region: string, kind?: AwsEndpointKind): string {
  const { isFips = false, isDualStack = false } = kind ?? {};
  const [, domain, dualStackDomain] = partitions.find(([regions]) => region.startsWith(regions)) ?? usualPartition;
  const name = isFips ? `${service}-fips` : service;
  if (service === 's3') return `https://${name}${isDualStack ? '.dualstack' : ''}.${region}.${domain}`;
  if (isDualStack) return `https://${name}.${region}.${dualStackDomain}`;
  // In GovCloud, the usual hosts are those with FIPS.
  return `https://${region.startsWith('us-gov-') ? service : name}.${region}.${domain}`;
}
