// A piece worker runs only while pieces are sent or received, because most nodes do neither for months. Each open piece holds it by its
// id. If it dies, its pieces fail and the node goes on. The next worker removes the files of pieces that were still open.
import { errorMessage, type Handlers, secondMs } from '../../base/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import { OnDemandWorker } from '../on-demand-worker.ts';
import { type ReadingRole, type ReadStorage, startReadingWorker } from './reading-worker.ts';

export class PieceWorker<Methods extends Handlers> extends OnDemandWorker<Methods> {
  constructor(role: ReadingRole, storage: ReadStorage, clock: Clock, log: Log) {
    super({
      name: 'piece worker',
      clock,
      idleMsMax: 30 * secondMs,
      start: () => startReadingWorker(role, storage),
      onDeath: (cause) => log.error('piece-worker-died', { reason: errorMessage(cause) }),
    });
  }
}
