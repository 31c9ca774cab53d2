// A further rules worker, for requests of users. They can take seconds and all memory of a thread, so the worker that runs the rules does
// not get them. It does one at a time, so that only the request that has ended the thread fails.
import { hasCode, reportIfBug, type RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { type OnDemandOptions, OnDemandWorker } from '../common/on-demand-worker.ts';
import type { RulesHandlers } from './protocol.ts';

/** Tools send one request after the other. */
const idleMsMax = 10 * secondMs;

export class RequestWorker {
  readonly #worker: OnDemandWorker<RulesHandlers>;
  #turns: Promise<unknown> = Promise.resolve();

  constructor(options: Omit<OnDemandOptions, 'idleMsMax'>) {
    this.#worker = new OnDemandWorker({ ...options, idleMsMax });
  }

  /** Throws RULE_TOO_LARGE if the thread runs out of memory. `what` is then its subject, such as "reading the group". */
  async run<Result>(
    work: (peer: RpcPeer<RulesHandlers>) => Promise<Result>,
    what: string,
    remedy: string,
  ): Promise<Result> {
    const done = this.#turns.then(() => this.#worker.use(work));
    this.#turns = done.catch(reportIfBug);
    try {
      return await done;
    } catch (cause) {
      if (!hasCode(cause, 'RPC_CLOSED') || !String(cause).includes('out of memory')) throw cause;
      throw new TimbalaError('RULE_TOO_LARGE', `${what} takes more memory than this node has. ${remedy}`, { cause });
    }
  }

  close(): Promise<void> {
    return this.#worker.close();
  }
}
