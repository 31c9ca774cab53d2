export { clientKeys, type ClientSettings, clientSettingsOf } from './client-settings.ts';
export { discoveries, type DiscoveriesSettings, targetGroups } from './discovery-keys.ts';
export { logInKeys, type LogInSettings } from './log-in.ts';
export { maskedLabels, maskedSettings, maskedUrl } from './secrets.ts';
export { discoveryKeys, type DiscoverySettings } from './old.ts';
