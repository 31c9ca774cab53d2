export { BackupService } from './service.ts';
