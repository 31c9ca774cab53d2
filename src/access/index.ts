export { Gate, type GatePorts } from './gate.ts';
export type { PasswordHandlers } from './passwords.ts';
export type { Identity } from './permissions.ts';
export { type Role, roleNames } from './roles.ts';
export { noSession, sessionCookiesOf } from './session-cookies.ts';
export { hasLogIn, isWebConfig, parseWebConfig, type WebConfig } from './web-config.ts';
