/** A path that the file at `path` names. */
export function beside(path: string, named: string): string {
  return /^(?:\/|[A-Za-z]:[\\/])/.test(named) ? named : path.replace(/[^\\/]*$/, '') + named;
}
