// A helper of a piece worker: a thread that runs the jobs which it is sent, one at a time. It writes only unfinished parts, so it may end
// at any moment.
import { mib, RpcPeer } from '../../base/index.ts';
import type { Channel } from '../../ports/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { runWithPauses } from '../compactor/merge-pauses.ts';
import { type PieceJob, type PieceJobResult, runPieceJob } from './piece-jobs.ts';
import type { PiecePartsOptions } from './piece-parts.ts';
import { pieceReleased } from './piece-work.ts';

export type PieceHelperCalls = {
  readonly run: (job: PieceJob) => Promise<PieceJobResult>;
  /** The running job fails soon. */
  readonly giveUp: (argument: undefined) => void;
};

export type PieceHelperEvents = {
  /** See PiecePartsOptions. */
  readonly suspect: (path: string) => void;
};

export interface PieceHelperOptions extends Omit<PiecePartsOptions, 'kernel' | 'checker' | 'suspect'> {
  readonly collectGarbage?: ((shrinksHeap: boolean) => void) | undefined;
}

/** The memory of an index goes to the next job, which may run in another thread. So a helper frees a larger one at once. */
const keptIndexBytesMax = 16 * mib;

export function servePieceHelper(channel: Channel, given: PieceHelperOptions): void {
  const kernel = new PagesKernel(given.modules.pages);
  // No job reads a part back, so none needs a second kernel.
  const options = { ...given, kernel, checker: kernel, suspect: (path: string) => peer.notify('suspect', path) };
  let abort: AbortController | undefined;
  const handlers: PieceHelperCalls = {
    async run(job) {
      abort = new AbortController();
      try {
        return await runWithPauses(given.clock, runPieceJob(options, job, abort.signal));
      } finally {
        if (job.kind === 'copy' && job.indexBytesMax > keptIndexBytesMax) given.collectGarbage?.(true);
      }
    },
    giveUp: () => abort?.abort(pieceReleased()),
  };
  const peer: RpcPeer<PieceHelperEvents> = new RpcPeer(channel, handlers);
}
