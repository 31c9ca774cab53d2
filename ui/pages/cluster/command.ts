// Commands for people to copy into a shell. Paths and names come from options and from other nodes, so they are quoted.

/** One word for a POSIX shell. */
const word = (text: string): string =>
  /^[\w./:,@+-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** The words of a command that starts a node. */
export const nodeCommand = (options: Readonly<Record<string, string>>): string[] => [
  'timbala',
  ...Object.entries(options).map(([name, value]) => `--${name}=${word(value)}`),
];

/** A relative path would name another, empty directory if the command runs in another folder than the node. */
export const absolutePath = (path: string, workingDirectory: string): string =>
  path.startsWith('/') ? path : `${workingDirectory.replace(/\/$/, '')}/${path.replace(/^(?:\.\/+)+/, '')}`;
