// The roles of users, tokens and anonymous callers.

/** `admin` includes the others. `write` adds samples, but can't read any. */
export const roleNames = ['read', 'write', 'backup', 'rules', 'admin'] as const;

export type Role = (typeof roleNames)[number];
