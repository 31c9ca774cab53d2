// Commands for people to copy into a shell. Paths and names come from options and from other nodes, so they are quoted.

/** One word for a POSIX shell. */
export const shellWord = (text: string): string =>
  /^[\w./:,@+-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** The value of a variable. The shell refuses the command if it is not set. */
export const variableWord = (name: string): string => `"\${${name}:?}"`;

/** A relative path would name another, empty directory if the command runs in another folder than the node. */
export const absolutePath = (path: string, workingDirectory: string): string =>
  path.startsWith('/') ? path : `${workingDirectory.replace(/\/$/, '')}/${path.replace(/^(?:\.\/+)+/, '')}`;
