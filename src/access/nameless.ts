// What a caller without a credential may do. Rights are given, never assumed: unless an option or the web configuration file names
// further roles, such a caller reads and writes at most.
//
// Neither the way by which it has come nor its certificate makes it an admin. Every account of the machine reaches loopback, and so does
// everybody behind a proxy. And if a certificate alone had all rights, a sender could escape the role of its token by leaving it out.
// The result depends on no stored token, or the first `timbala token create` would shut out all other clients.
import type { Role } from './roles.ts';
import { authenticates, hasLogIn, type WebConfig } from './web-settings.ts';

export interface AccessOptions {
  readonly web: WebConfig;
  readonly hasKey: boolean;
  /** The roles of --allow-anonymous. Empty for `none`, and undefined if it has neither that nor roles. */
  readonly anonymousRoles: readonly Role[] | undefined;
}

const usualRoles: readonly Role[] = ['read', 'write'];

/** Such a node asks for no credential, and therefore listens only on loopback. */
export const servesOwnMachine = ({ web, hasKey, anonymousRoles }: AccessOptions): boolean =>
  !hasKey && !authenticates(web) && anonymousRoles === undefined;

/** Without a log-in, a verified certificate has roles of its own. An optional one counts only if the file names its CA. */
export function countsCertificates(web: WebConfig): boolean {
  const { clients, clientAuthority } = web.tls ?? {};
  return (
    !hasLogIn(web) && (clients === 'verified' || (clients === 'verified-or-none' && clientAuthority !== undefined))
  );
}

export function rolesWithoutCredential(options: AccessOptions, hasVerifiedCertificate: boolean): readonly Role[] {
  const { web, anonymousRoles = [] } = options;
  if (hasLogIn(web)) return [];
  const ofEverybody = servesOwnMachine(options) ? usualRoles : anonymousRoles;
  if (!hasVerifiedCertificate || !countsCertificates(web)) return ofEverybody;
  return [...new Set([...ofEverybody, ...(web.certificateRoles ?? usualRoles)])];
}

/** Such a node would otherwise have no admin, so whoever can read its data directory is one (local-credential.ts). */
export const hasLocalAdmins = ({ web, hasKey }: AccessOptions): boolean => !hasKey && !hasLogIn(web);
