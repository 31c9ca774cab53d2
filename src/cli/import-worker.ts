// Entry module of the threads in which `timbala import` makes pieces.
import { servePieceThread } from '../import/storing/index.ts';
import { NodeDisk, SystemRandom, workerStart } from '../node/index.ts';

export interface ImportThreadStart {
  /** For temporary files. It exists. */
  readonly directory: string;
  readonly modules: Parameters<typeof servePieceThread>[0]['modules'];
}

const { start, channel } = workerStart();
const { directory, modules } = start as ImportThreadStart;
servePieceThread({ channel, modules, disk: new NodeDisk(directory), random: new SystemRandom() });
