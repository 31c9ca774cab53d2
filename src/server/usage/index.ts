export { UsageService } from './service.ts';
