// The metrics of a node that makes backups by itself.
import type { ScheduleStatus } from '../../backup/index.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';

export function backupFamilies({ last, everyMs, nextMs, failuresCount, problems }: ScheduleStatus): MetricFamily[] {
  const lastHelp = 'Start of the newest complete backup of the cluster, Unix seconds; 0 if none is known.';
  return [
    single('timbala_backup_last_success_seconds', lastHelp, (last?.beganMs ?? 0) / 1000),
    single('timbala_backup_next_seconds', 'When the next backup is due, Unix seconds.', nextMs / 1000),
    single('timbala_backup_interval_seconds', 'Time between two backups.', everyMs / 1000),
    single('timbala_backup_bytes', 'Size of the newest complete backup.', last?.sizeBytes ?? 0),
    single(
      'timbala_backup_problems',
      'Problems with backups: held backups, damage or warnings of the last backup, and a refused prune.',
      problems.length,
    ),
    single('timbala_backup_failures_total', 'Backups and prunes of this node that have failed.', failuresCount),
  ];
}
