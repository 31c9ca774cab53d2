export type { AccessHealth } from './health.ts';
export { WebAccess, type WebAccessPorts } from './web-access.ts';
