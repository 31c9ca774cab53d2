export type { Gate } from './gate.ts';
export type { AccessHealth } from './health.ts';
export type { Identity } from './permissions.ts';
export { WebAccess, type WebAccessPorts } from './web-access.ts';
export { isWebConfig, parseWebConfig } from './web-config.ts';
