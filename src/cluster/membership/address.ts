// Converts addresses between the bytes in messages and the text that sockets use.
import ipaddr from 'ipaddr.js';
import { TimbalaError } from '../../base/index.ts';
import type { NetworkAddress } from '../../ports/index.ts';
import type { WireAddress } from './messages.ts';

/** The text of an IP address of 4 or 16 bytes. An IPv4 address that is mapped into IPv6 becomes plain IPv4. */
export function hostOf(ip: Uint8Array): string {
  const address = ipaddr.fromByteArray([...ip]);
  const isMapped = address instanceof ipaddr.IPv6 && address.isIPv4MappedAddress();
  return (isMapped ? address.toIPv4Address() : address).toNormalizedString();
}

export function networkAddressOf({ ip, port }: WireAddress): NetworkAddress {
  return { host: hostOf(ip), port };
}

/** `host:port` (`[host]:port` for IPv6), to compare addresses and to show them. */
export function addressText({ host, port }: NetworkAddress): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The address as bytes. Throws GOSSIP_ADDRESS if `host` is not an IP address, or the port is not from 1 to 65,535. */
export function wireAddressOf({ host, port }: NetworkAddress): WireAddress {
  // A zone, as in fe80::1%eth0, means nothing on another machine.
  const isIp = ipaddr.IPv4.isValidFourPartDecimal(host) || (ipaddr.IPv6.isValid(host) && !host.includes('%'));
  if (!isIp || !(port > 0 && port < 65_536)) {
    throw new TimbalaError(
      'GOSSIP_ADDRESS',
      `${addressText({ host, port })} is not an IP address and port that can be advertised`,
    );
  }
  return { ip: Uint8Array.from(ipaddr.parse(host).toByteArray()), port };
}
