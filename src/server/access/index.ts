export type { Gate, Identity } from './gate.ts';
export { WebAccess, type WebAccessPorts } from './web-access.ts';
