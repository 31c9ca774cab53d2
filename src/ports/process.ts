/** Resources that the process has used since its start, with all its threads. */
export interface ProcessUsage {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
}

/** Errors of programming since the start of the process, in all its threads. */
export interface BugTally {
  readonly count: number;
  /** Zero if there was none. */
  readonly lastMs: number;
}
