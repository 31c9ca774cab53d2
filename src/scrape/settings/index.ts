export { type ConsulSettings, type KubernetesRole, type KubernetesSettings, targetGroups } from './discoveries.ts';
export { type ScrapeJob, type ScrapeSettings, scrapingAt } from './jobs.ts';
export { intervalMsMin, protocolTypes } from './job-shape.ts';
export { logInKeys, type LogInSettings } from './log-in.ts';
export { maskedLabels, maskedSettings, maskedUrl } from './secrets.ts';
