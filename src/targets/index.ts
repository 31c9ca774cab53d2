export { clientKeys, type ClientSettings, clientSettingsOf } from './client-settings.ts';
export { discoveryKeys, type DiscoverySettings, dnsTarget, hostAndPort, TargetDiscovery } from './discovery.ts';
