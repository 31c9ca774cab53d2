export { checkHeader, clientKeys, type ClientSettings, clientSettingsOf, connectionOf } from './client-settings.ts';
export { confinedFiles, type Confinement, generatedPath, type MaybeGenerated, portsFor } from './confined-files.ts';
export { discoveries, type DiscoveriesSettings, refuseClosedDiscoveries, targetGroups } from './discovery-keys.ts';
export { checkLogIns, type FilesAndChecks, type RefuseKeys } from './log-in-checks.ts';
export { httpUrl, logInKeys, type LogInSettings } from './log-in.ts';
export { maskedLabels, maskedSettings } from './secrets.ts';
