// Workers and the channels between them. In production, a worker is a thread and a channel is a MessagePort. In tests
// and simulation, workers run in the calling thread, and messages arrive in a later microtask, in order and without a
// copy. Sample values must be sent in buffers, because a structured clone may change a signalling NaN.

/** One end of an ordered, reliable, two-way message channel. */
export interface Channel {
  /** `transfer`: ArrayBuffers and Channels that the receiver will own. The sender must not use them any more. */
  post(message: unknown, transfer?: readonly (ArrayBuffer | Channel)[]): void;
  /** Replaces the handler. Messages that arrived before the first handler are delivered to it. */
  onMessage(handler: (message: unknown) => void): void;
  /**
   * From now on, this end sends all messages of one tick as one, in their order: between threads, a message costs tens of
   * microseconds, however little it holds. The sender must then not change a message after `post`.
   */
  gather?(): void;
  close(): void;
}

export interface WorkerHandle {
  readonly channel: Channel;
  /**
   * Resolves when the worker has ended: with undefined after `terminate`, otherwise with the error. A worker does not
   * end without a reason.
   */
  readonly ended: Promise<unknown>;
  /**
   * Asks the worker to abandon long work, such as a merge. The role sees this through `isInterrupted`, even while it
   * works.
   */
  interrupt(): void;
  /** Ends the worker after its current piece of work. If that takes too long, the worker is killed. */
  terminate(): Promise<void>;
}

export interface Workers {
  /**
   * Starts a worker. `role` is a name that the worker entry knows. `start` must survive a structured clone. `channels`
   * are further channels for the worker.
   */
  spawn(role: string, start: unknown, channels?: Readonly<Record<string, Channel>>): WorkerHandle;
  /** Two connected ends, for two workers. */
  createChannel(): [Channel, Channel];
}
