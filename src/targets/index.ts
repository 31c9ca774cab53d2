export { clientKeys, type ClientSettings, clientSettingsOf } from './client-settings.ts';
export { discoveryKeys, type DiscoverySettings, TargetDiscovery } from './discovery.ts';
