// The roles of users, tokens and anonymous callers.

/** `admin` includes the others. `write` adds samples, but can't read any. `import` is `write` without `max_sample_age`. */
export const roleNames = ['read', 'write', 'import', 'backup', 'rules', 'admin'] as const;

export type Role = (typeof roleNames)[number];

export const grants = (roles: readonly Role[], needed: Role): boolean =>
  roles.includes(needed) || roles.includes('admin') || (needed === 'write' && roles.includes('import'));
