// Runs every worker in the calling thread, for tests and simulation. Messages arrive in a later microtask, in order and
// without a copy. If a role throws, its worker ends, as a thread would.
import { reportIfBug } from '../base/index.ts';
import { type Channel, type WorkerHandle, type Workers, createInlineChannel } from '../ports/index.ts';
import type { ThreadPorts } from './common/role.ts';
import { startRole } from './roles.ts';

export class InlineWorkers implements Workers {
  readonly #ports: ThreadPorts;

  constructor(ports: ThreadPorts) {
    this.#ports = ports;
  }

  spawn(role: string, start: unknown, channels: Readonly<Record<string, Channel>> = {}): WorkerHandle {
    const [ownEnd, workerEnd] = createInlineChannel();
    const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
    let isInterrupted = false;
    const context = { start, channel: workerEnd, channels, ports: this.#ports, isInterrupted: () => isInterrupted };
    const fail = (error: unknown): void => end(reportIfBug(error) ?? error);
    startRole(role, { ...context, createChannel: createInlineChannel, fail }).catch(fail);
    return {
      channel: ownEnd,
      ended,
      interrupt() {
        isInterrupted = true;
      },
      async terminate() {
        workerEnd.close();
        end(undefined);
      },
    };
  }

  createChannel(): [Channel, Channel] {
    return createInlineChannel();
  }
}
