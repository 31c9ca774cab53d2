// Before a start changes anything, finds out whether a later release wrote the WAL or the state files. MANIFEST and parts are checked when
// they are read, which is also before the first change.
import { reportIfBug } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import { parseSegmentName } from '../log/frame.ts';
import { readSegmentHeader } from '../log/log-reader.ts';
import { isNewerFormat } from '../newer-format.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';

/** Throws LOG_VERSION and STATE_VERSION. Ignores damage, which the readers of these files report. */
export function refuseNewerFormats(disk: Disk): void {
  for (const { name } of disk.exists('log') ? disk.list('log') : []) {
    if (parseSegmentName(name)) readSegmentHeader(disk, `log/${name}`);
  }
  const ofCluster = new StateFiles(disk, () => undefined);
  for (const name of ofCluster.names()) refuseNewerState(ofCluster, name);
  const own = new StateFiles(disk, () => undefined, '.');
  for (const { name, refusesNewer } of Object.values(stateFiles)) if (refusesNewer) refuseNewerState(own, name);
}

function refuseNewerState(files: StateFiles, name: string): void {
  try {
    files.load(name);
  } catch (error) {
    if (isNewerFormat(error)) throw error;
    reportIfBug(error);
  }
}
