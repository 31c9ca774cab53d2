// The threads of the process, as an operator looks at them: what each uses, and where it does so.

export interface ThreadName {
  /** `main`, or the role of a worker. */
  readonly role: string;
  /** From 0. A new thread takes the lowest free number of its role. */
  readonly number: number;
}

export interface ThreadUsage extends ThreadName {
  /** Includes the earlier threads of this name. */
  readonly cpuSeconds: number;
  /** Undefined if no thread has this name now. */
  readonly running:
    | {
        readonly heapBytes: number;
        readonly heapBytesMax: number;
        /** The longest time for which new work has waited, of the last 30 to 60 seconds. */
        readonly delaySeconds: number;
      }
    | undefined;
}

/** `cpu`: nanoseconds in which a thread was not idle. `heap`: bytes that it has allocated meanwhile, and still holds at the end. */
export type ProfileKind = 'cpu' | 'heap';

/** A function, as the functions above it in the tree have called it. */
export interface ProfileCall {
  readonly name: string;
  readonly file: string;
  /** Where the function begins, from 1. 0: unknown. */
  readonly line: number;
  /** In the unit of the profile's kind, without that of `calls`. */
  readonly amount: number;
  readonly calls: readonly ProfileCall[];
}

export interface ThreadProfile extends ThreadName {
  readonly calls: readonly ProfileCall[];
}

export interface Threads {
  /** Does not wait long. A thread that is blocked in a system call keeps its last figures, and its delay grows. */
  usage(): Promise<ThreadUsage[]>;
  /**
   * Samples all threads for `durationMs` or until `signal`, also those that start or end meanwhile. One that fails, or is blocked
   * at the end, is left out. Throws PROFILE_RUNNING.
   */
  profile(kind: ProfileKind, durationMs: number, signal: AbortSignal): Promise<ThreadProfile[]>;
}
