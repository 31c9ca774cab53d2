export { AnonymousClients } from './anonymous-clients.ts';
export { blankEntriesOf, blankRemedy, blankTokensIn } from './blank-secrets.ts';
export { Signer } from './cookies.ts';
export { type Admission, Gate, type GatePorts } from './gate.ts';
export { KeyCredentials } from './key-credential.ts';
export type { StoredTokens } from './known-tokens.ts';
export { dataDirectoryPath, LocalCredentials, localSecretBytes, localSecretName } from './local-credential.ts';
export { countsCertificates, servesOwnMachine } from './nameless.ts';
export type { PasswordHandlers } from './passwords.ts';
export type { Identity } from './permissions.ts';
export { quietMinutes, quietMs, RecentClients } from './recent-clients.ts';
export { keyNeededForTokens, type Refusal, refusalBy, type RefusedCredential } from './refusals.ts';
export { grants, type Role, roleNames } from './roles.ts';
export { noSession, sessionCookiesOf } from './session-cookies.ts';
export { checkStart, logInConflict, whoCanConnect } from './start-check.ts';
export { apiTokenOf, checkedToken, type StoredToken, tokenChange, tokenPrefix, tokensIn } from './stored-tokens.ts';
export { type ApiToken, hasLogIn, noWebConfig, type WebConfig } from './web-settings.ts';

/** A node without a web configuration file does not load its parser. */
export const loadWebConfig = () => import('./web-config.ts');
