export { ClientProblems, isOpenBesideKey } from './client-problems.ts';
export type { AccessHealth } from './health.ts';
export { LocalAdmins } from './local-admins.ts';
export { type AccessOpening, noteAccessChecked, openAccess, type OpeningPorts } from './opening.ts';
export { tokenRoutes } from './token-routes.ts';
export { TokenService, type TokenSetting } from './tokens.ts';
export { WebAccess } from './web-access.ts';
