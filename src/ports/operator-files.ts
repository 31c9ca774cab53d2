// What a configuration file may refer to.
export interface OperatorFiles {
  /** Throws CONFIG_FILE. */
  readText(path: string): string;
  /** The paths are relative to `folder` if the pattern is. A pattern without a wildcard is returned as it is. */
  findFiles(pattern: string, folder: string): string[];
  /** Of the environment. */
  variable(name: string): string | undefined;
}
