export type { AccessHealth } from './health.ts';
export { type AccessOpening, noteAccessChecked, openAccess, type OpeningPorts } from './opening.ts';
export { TokenService } from './tokens.ts';
export { WebAccess } from './web-access.ts';
