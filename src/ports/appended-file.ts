/** A file outside the data directory to which the node adds text, such as the query log. No method blocks the thread. */
export interface AppendedFile {
  /** Resolves with the number of bytes that were written: 0 if the file is a pipe that is full. */
  write(bytes: Uint8Array): Promise<number>;
  close(): Promise<void>;
}

/** Creates the file if it is missing. */
export type OpenAppendedFile = (path: string) => Promise<AppendedFile>;
