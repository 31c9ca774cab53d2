// Follows the folder of the Prometheus Operator while the node runs. The last good generated file is kept in the data directory, so that a
// start without a usable one still scrapes and alerts. It has passwords, so only its owner can read it, and no snapshot has it.
import { errorMessage, reportIfBug } from '../../base/index.ts';
import type { Disk, WorkerHandle } from '../../ports/index.ts';
import { stateFiles, StateFiles } from '../../storage/index.ts';
import type { Confinement } from '../../targets/index.ts';
import type { ConfigurationPorts } from '../config-files/configuration.ts';
import { OnDemandWorker } from '../common/on-demand-worker.ts';
import { openWatchedFile } from '../common/watched-file.ts';
import type { GeneratedParser } from './generated-file.ts';
import { GeneratedFolder, type GeneratedSettings } from './generated-folder.ts';

export interface WatchedFolderPorts extends ConfigurationPorts {
  readonly disk: Disk;
  /** Starts the role `operator`. */
  spawn(): WorkerHandle;
}

/** Resolves when `take` has had the first settings, to a function that reads them again. */
export async function watchFolder(
  confinement: Confinement,
  { clock, log, disk, files, settingChecks, spawn }: WatchedFolderPorts,
  take: (settings: GeneratedSettings) => Promise<void>,
  signal: AbortSignal,
): Promise<() => Promise<void>> {
  const state = new StateFiles(disk, () => undefined, '.');
  const { name } = stateFiles.generatedConfig;
  const warn = (error: unknown): void =>
    reportIfBug(error) ?? log.warn('generated-config-not-kept', { reason: errorMessage(error) });
  let keptBase64: string | undefined;
  try {
    keptBase64 = Buffer.from(state.load(name) ?? []).toString('base64');
  } catch (error) {
    reportIfBug(error);
    log.warn('generated-config-not-kept', { reason: errorMessage(error) });
  }
  const start = () => ({ worker: spawn() });
  const worker = new OnDemandWorker<GeneratedParser>({
    name: 'worker that parses generated files',
    clock,
    idleMsMax: 0,
    start,
  });
  const parser: GeneratedParser = {
    config: (packed) => worker.use((peer) => peer.call('config', packed)),
    rules: (file) => worker.use((peer) => peer.call('rules', file)),
  };
  signal.addEventListener('abort', () => void worker.close());
  const folder = new GeneratedFolder(confinement, { parser, files, checkTls: settingChecks.checkTls, keptBase64 });
  const keepAndTake = async (settings: GeneratedSettings): Promise<void> => {
    const { base64 } = settings;
    if (base64 && base64 !== keptBase64 && !signal.aborted)
      await state
        .saveAsync(name, Buffer.from(base64, 'base64'), { isPrivate: true })
        .then(() => (keptBase64 = base64), warn);
    if (!signal.aborted) await take(settings);
  };
  const watched = await openWatchedFile({
    clock,
    files,
    parse: (read) =>
      worker
        .hold(folder)
        .read(read)
        .finally(() => worker.letGo(folder)),
    onMistake: (fields) => log.error('generated-config-not-read', fields),
  });
  await keepAndTake(watched.config);
  if (!signal.aborted) watched.watch(keepAndTake);
  signal.addEventListener('abort', () => watched.close());
  return () => watched.reload();
}
