// Parses a configuration file with many jobs in a worker. Three hundred jobs take over a second, in which the main thread would answer no
// request. An ordinary file is parsed sooner than a thread starts.
import { hasCode, kib } from '../../base/index.ts';
import type { Clock, OperatorFiles, WorkerHandle } from '../../ports/index.ts';
import { OnDemandWorker } from '../common/on-demand-worker.ts';
import type { NodeFile } from './node-file.ts';

const smallLengthMax = 64 * kib;

export type ConfigHandlers<Settings> = {
  readonly parse: (file: {
    readonly path: string;
    readonly text: string;
    readonly isScraping: boolean;
  }) => Promise<NodeFile<Settings>>;
};

export type ConfigListener = {
  readonly [Name in 'readText' | 'findFiles']: (
    asked: Parameters<OperatorFiles[Name]>,
  ) => ReturnType<OperatorFiles[Name]>;
};

/** Undefined if the caller should parse it: it is small, or too large for the heap of a worker. Throws CONFIG_FILE. */
export async function parseIfLarge<Settings>(
  path: string,
  isScraping: boolean,
  { files, clock, spawn }: { readonly files: OperatorFiles; readonly clock: Clock; spawn(): WorkerHandle },
): Promise<NodeFile<Settings> | undefined> {
  const text = await files.readText(path);
  if (text.length <= smallLengthMax && !(isScraping && text.includes('scrape_config_files'))) return undefined;
  const listener: ConfigListener = {
    readText: (asked) => files.readText(...asked),
    findFiles: (asked) => files.findFiles(...asked),
  };
  const start = () => ({ worker: spawn(), listener });
  const worker = new OnDemandWorker<ConfigHandlers<Settings>>({
    name: 'worker that parses the configuration',
    clock,
    idleMsMax: 0,
    start,
  });
  try {
    return await worker.use((peer) => peer.call('parse', { path, text, isScraping }));
  } catch (error) {
    if (hasCode(error, 'RPC_CLOSED')) return undefined;
    throw error;
  }
}
