// Discovery of EC2 instances, with Prometheus's labels. A refresh counts only if all its pages have arrived.
import type { XmlElement } from '@rgrove/parse-xml';
import { reportIfBug } from '../../../base/index.ts';
import { Labels } from '../../../model/index.ts';
import type { Ec2Settings } from '../../discovery-keys.ts';
import { hostAndPort, ListedGroup, metaLabels, type Poll, type SourcePorts } from '../source.ts';
import { Ec2Api, elementsAt, textAt } from './query-api.ts';
import { AwsRefusal } from './retries.ts';

/** A page is parsed in one piece, on the thread that scrapes. */
const instancesPerPage = 200;

/** The labels that repeat an element of the instance. */
const plainPaths = {
  ami: 'imageId',
  architecture: 'architecture',
  availability_zone: 'placement/availabilityZone',
  instance_id: 'instanceId',
  instance_lifecycle: 'instanceLifecycle',
  instance_state: 'instanceState/name',
  instance_type: 'instanceType',
  platform: 'platform',
  private_dns_name: 'privateDnsName',
  private_ip: 'privateIpAddress',
  public_ip: 'ipAddress',
  vpc_id: 'vpcId',
};

const listed = (values: readonly string[]): string => `,${values.join()},`;

const pairsAt = (parent: XmlElement, path: string, key: string, value: string): [string, string][] =>
  elementsAt(parent, path).map((item) => [textAt(item, key), textAt(item, value)]);

function networkOf(instance: XmlElement): Record<string, string | undefined> {
  if (!textAt(instance, 'vpcId')) return {};
  const cards = elementsAt(instance, 'networkInterfaceSet/item').filter((card) => textAt(card, 'subnetId'));
  const addresses: string[] = [];
  /** By the index of their device, with holes. */
  const primaries: string[] = [];
  for (const card of cards) {
    const device = textAt(card, 'attachment/deviceIndex');
    for (const [address, isPrimary] of pairsAt(card, 'ipv6AddressesSet/item', 'ipv6Address', 'isPrimaryIpv6')) {
      if (address) addresses.push(address);
      if (address && isPrimary === 'true' && /^\d{1,3}$/.test(device)) primaries[Number(device)] = address;
    }
  }
  return {
    primary_subnet_id: textAt(instance, 'subnetId'),
    subnet_id: listed([...new Set(cards.map((card) => textAt(card, 'subnetId')))]),
    default_ipv6_address: [...primaries, ...addresses].find(Boolean),
    ...(addresses.length > 0 && { ipv6_addresses: listed(addresses) }),
    ...(primaries.length > 0 && { primary_ipv6_addresses: listed(primaries) }),
  };
}

function labelsOf(instance: XmlElement, ofAccount: object, zoneIds: ReadonlyMap<string, string> | undefined): Labels {
  const values = {
    ...ofAccount,
    ...Object.fromEntries(Object.entries(plainPaths).map(([name, path]) => [name, textAt(instance, path)])),
    ...networkOf(instance),
    availability_zone_id: zoneIds?.get(textAt(instance, plainPaths.availability_zone)),
    public_dns_name: textAt(instance, plainPaths.public_ip) && textAt(instance, 'dnsName'),
  };
  const tags = Object.fromEntries(pairsAt(instance, 'tagSet/item', 'key', 'value'));
  return Labels.of([...metaLabels('ec2', values), ...metaLabels('ec2_tag', tags)]);
}

async function* pagesOf(api: Ec2Api, { filters }: Ec2Settings, stop: AbortSignal): AsyncGenerator<XmlElement> {
  const chosen = filters.flatMap(({ name, values }, index) => [
    [`Filter.${index + 1}.Name`, name],
    ...values.map((value, at) => [`Filter.${index + 1}.Value.${at + 1}`, value]),
  ]);
  const form = { Action: 'DescribeInstances', MaxResults: `${instancesPerPage}`, ...Object.fromEntries(chosen) };
  const tokens = new Set(['']);
  for (const NextToken of tokens) {
    const page = await api.ask({ ...form, ...(NextToken && { NextToken }) }, stop).catch(api.doubtKeys);
    yield page;
    const next = textAt(page, 'nextToken');
    if (next && tokens.has(next)) throw new Error('DescribeInstances: the server repeats a page');
    tokens.add(next);
  }
}

/** This needs a permission of its own, which many roles lack. As in Prometheus, only its label is missing then. */
async function zoneIdsOf(
  api: Ec2Api,
  stop: AbortSignal,
  fail: (reason: string) => void,
): Promise<Map<string, string> | undefined> {
  try {
    const zones = await api.ask({ Action: 'DescribeAvailabilityZones' }, stop);
    return new Map(pairsAt(zones, 'availabilityZoneInfo/item', 'zoneName', 'zoneId'));
  } catch (error) {
    reportIfBug(error);
    if (error instanceof AwsRefusal && error.kind === 'throttled') fail(error.message);
    return undefined;
  }
}

export function ec2Poll(given: Ec2Settings, jobPath: string, ports: SourcePorts): Poll {
  const api = new Ec2Api(given, jobPath, ports);
  let zoneIds: ReadonlyMap<string, string> | undefined;
  return async (stop, fail) => {
    const region = await api.region();
    // Otherwise a failure to get keys would pass for a missing permission, and leave out the zone IDs.
    await api.keys(stop).catch(api.doubtKeys);
    zoneIds ??= await zoneIdsOf(api, stop, fail);
    const found: ListedGroup[] = [];
    for await (const page of pagesOf(api, given, stop)) {
      for (const reservation of elementsAt(page, 'reservationSet/item')) {
        for (const instance of elementsAt(reservation, 'instancesSet/item')) {
          const labels = labelsOf(instance, { region, owner_id: textAt(reservation, 'ownerId') }, zoneIds);
          const host = labels.get('__meta_ec2_private_ip') || labels.get('__meta_ec2_default_ipv6_address');
          if (host) found.push(new ListedGroup([hostAndPort(host, given.port)], labels));
        }
      }
      ports.memory.checkBrief(
        found.reduce((sum, { json }) => sum + json.length, 0),
        'DescribeInstances',
      );
    }
    return found;
  };
}
