// URLs that contain a user and a password.

/**
 * The URL without user and password, for logs and status pages. Everything up to the last `@` goes, because people
 * write `/`, `?` and `#` in passwords without encoding them, and mistype what comes before.
 */
export function withoutPassword(url: string): string {
  return url.replace(/^(\s*(?:[a-z]+:\/\/|https?:\/?)).*@/is, '$1');
}
