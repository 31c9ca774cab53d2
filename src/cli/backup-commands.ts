// Runs one of the commands of backups.
import { unreachable } from '../base/index.ts';
import { onTerminationSignal } from '../node/index.ts';
import type { BackupAction } from './backup-arguments.ts';
import { list, prune, release, save, verify } from './backup.ts';
import { compare } from './compare.ts';
import type { BackupPorts } from './backup-ports.ts';
import { compareWithPrometheus } from './compare-prometheus.ts';
import { restoreNamedDocuments } from './restore-documents.ts';
import { transfer } from './restore.ts';

export function runBackupCommand(command: BackupAction, ports: BackupPorts): Promise<void> {
  switch (command.action) {
    case 'save':
      return save(command, ports);
    case 'list':
      return list(command, ports);
    case 'verify':
      return verify(command, ports);
    case 'prune':
      return prune(command, ports);
    case 'release':
      return release(command, ports);
    case 'restore':
    case 'sync':
      return transfer(command, ports);
    case 'documents':
      return restoreNamedDocuments(command, ports);
    case 'compare':
      return compare(command, ports);
    case 'compare-prometheus': {
      const interruption = new AbortController();
      onTerminationSignal(() => interruption.abort());
      return compareWithPrometheus(command, { ...ports, signal: interruption.signal });
    }
    default:
      return unreachable(command);
  }
}
