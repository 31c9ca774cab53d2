// The routes of backups and restores.
import { type BackupAnswerer, backupHandler } from '../../api/index.ts';
import { type NodeRoute, route } from '../common/route.ts';

const calls = { bodyType: 'application/octet-stream', answerType: 'application/octet-stream' };

export function backupRoutes(answerBackup: BackupAnswerer): NodeRoute[] {
  const reading = 'Serves timbala backup, compare, restore and sync (docs/formats/backup.md)';
  const storing = 'Stores what timbala restore or sync has sent (docs/formats/backup.md)';
  return [
    route('backup', 'POST /api/v1/backup', reading, backupHandler(answerBackup, false), calls),
    route('admin', 'POST /api/v1/admin/restore', storing, backupHandler(answerBackup, true), calls),
  ];
}
