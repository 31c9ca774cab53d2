// A writer: a thread that runs the jobs which it is sent. It never touches MANIFEST, so it may end at any moment.
import { RpcPeer } from '../../base/index.ts';
import type { Channel } from '../../ports/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { runWithPauses } from './merge-pauses.ts';
import { PartJobs, type PartJobsOptions } from './part-jobs.ts';
import type { WriterEvents, WriterHandlers } from './writer-protocol.ts';

export function serveWriter(channel: Channel, options: PartJobsOptions): void {
  const jobs = new PartJobs(options, new PagesKernel(options.modules.pages));
  const handlers: WriterHandlers = {
    write: (order) => {
      const { jobId } = order;
      const steps = jobs.run(order, (samplesCount) => pool.notify('progress', { jobId, samplesCount }));
      // The pauses let others run if they share the thread, as in tests.
      return runWithPauses(options.clock, steps);
    },
  };
  const pool = new RpcPeer<WriterEvents>(channel, handlers);
}
