export { ScrapeService } from './service.ts';
