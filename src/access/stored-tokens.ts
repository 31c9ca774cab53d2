// The tokens of `timbala token`, each a cluster document (docs/formats/documents.md). Only the hash of a secret is stored. A revoked token
// is a removed document, so it can't come back from a member that has missed the revocation.
import * as z from 'zod';
import { reportIfBug, TimbalaError } from '../base/index.ts';
import { type ClusterDocument, type DocumentChange, tokenDocumentName, tokenOfName } from '../documents/index.ts';
import { isTenantName, tenantNameExpected } from '../model/index.ts';
import { roleNames } from './roles.ts';
import type { ApiToken } from './web-settings.ts';

/** A secret with this prefix is never taken for the header of a proxy. */
export const tokenPrefix = 'timbala_';

const nameExpected =
  'a name has up to 100 letters, digits and the characters . _ @ -, and begins with a letter or digit';
const rolesExpected = `expected at least one role: ${roleNames.join(', ')}`;

const tokenShape = z.object({
  name: z.string().regex(/^[a-z\d][\w.@-]{0,99}$/i, nameExpected),
  sha256: z.string().regex(/^[\da-f]{64}$/, 'sha256 needs 64 hexadecimal digits in lower case'),
  roles: z.array(z.enum(roleNames, rolesExpected)).min(1, rolesExpected),
  tenants: z
    .array(z.string().refine((name) => name === '*' || isTenantName(name), tenantNameExpected))
    .min(1)
    .optional(),
});

/** As an entry of `timbala.tokens` in the web configuration file. */
export type StoredToken = z.output<typeof tokenShape>;

/** Throws TOKEN_INVALID. */
export function checkedToken(given: unknown): StoredToken {
  const { data, error } = tokenShape.safeParse(given);
  if (data) return data;
  throw new TimbalaError('TOKEN_INVALID', `${error.issues[0]?.message}; nothing was changed`);
}

/** Without a token, the change revokes it. */
export const tokenChange = (name: string, token?: StoredToken): DocumentChange => ({
  name: tokenDocumentName(name),
  text: token ? JSON.stringify(token) : '',
  isFromFile: false,
  recordedNames: [],
});

/** Leaves out a token that it can't read whole, such as one with a restriction of a later release. */
export function tokensIn(documents: readonly ClusterDocument[]): StoredToken[] {
  return documents.flatMap(({ name, text }) => {
    if (text === '' || tokenOfName(name) === undefined) return [];
    try {
      return tokenShape.strict().safeParse(JSON.parse(text)).data ?? [];
    } catch (error) {
      return reportIfBug(error) ?? [];
    }
  });
}

export const apiTokenOf = ({ tenants, ...token }: StoredToken): ApiToken => ({
  ...token,
  tenants: tenants?.includes('*') ? 'all' : tenants && [...new Set(tenants)].sort(),
});
