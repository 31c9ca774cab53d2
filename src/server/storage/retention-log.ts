// Logs a `--retention` that differs from that of the last start, which the file `retention-option` keeps
// (docs/formats/state.md). No decision depends on the file, so its loss costs only a line.
import { errorMessage, reportIfBug } from '../../base/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import { stateFiles, StateFiles } from '../../storage/index.ts';
import { formatHostPort, type NodeConfig } from '../common/config.ts';

/** Call it after the storage has opened: a directory that the node refuses must stay unchanged. */
export function logRetentionChange({ given, httpAdvertise }: NodeConfig, disk: Disk, log: Log): void {
  const files = new StateFiles(disk, () => undefined, '.');
  const retention = given.retention ?? 'default';
  const previous = previousOption(files);
  if (retention === previous) return;
  log.info('retention-set', { retention, previous, node: formatHostPort(httpAdvertise) });
  try {
    files.save(stateFiles.retentionOption.name, new TextEncoder().encode(retention));
  } catch (error) {
    reportIfBug(error);
    log.debug('retention-option-not-saved', { reason: errorMessage(error) });
  }
}

/** Undefined at the first start, and if the file is damaged. */
function previousOption(files: StateFiles): string | undefined {
  try {
    const bytes = files.load(stateFiles.retentionOption.name);
    return bytes && new TextDecoder().decode(bytes);
  } catch (error) {
    return reportIfBug(error);
  }
}
