// A piece worker runs only while pieces are sent or received, because most nodes do neither for months. Each open piece holds it by its
// id. If it dies, its pieces fail and the node goes on. The next worker removes the files of pieces that were still open.
import { errorMessage, type Handlers, secondMs } from '../../base/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import { OnDemandWorker, type StartedWorker } from '../common/on-demand-worker.ts';
import { PieceHelperPool } from '../storage/piece-helpers.ts';
import { type ReadingRole, type ReadStorage, startReadingWorker } from './reading-worker.ts';

export class PieceWorker<Methods extends Handlers> extends OnDemandWorker<Methods> {
  constructor(role: ReadingRole, storage: ReadStorage, clock: Clock, log: Log) {
    super({
      name: 'piece worker',
      clock,
      idleMsMax: 30 * secondMs,
      start: () => startWithHelpers(role, storage, clock, log),
      onDeath: (cause) => log.error('piece-worker-died', { reason: errorMessage(cause) }),
    });
  }
}

/** The worker counts as ended only when its helpers have ended too, because they may still write to the files of its pieces. */
function startWithHelpers(role: ReadingRole, storage: ReadStorage, clock: Clock, log: Log): StartedWorker {
  const { workers, start } = storage;
  const [own, helpers] = workers.createChannel();
  const pool = new PieceHelperPool(own, { clock, log, spawn: () => workers.spawn('piece-helper', start) });
  const started = startReadingWorker(role, storage, { helpers });
  const { worker } = started;
  const ended = worker.ended.finally(() => pool.close());
  const terminate = (): Promise<void> => worker.terminate().finally(() => pool.close());
  return { ...started, worker: { ...worker, ended, terminate } };
}
