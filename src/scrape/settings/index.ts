export { intervalMsMin, protocolTypes } from './job-shape.ts';
export { type ScrapeJob, type ScrapeSettings, scrapingAt } from './jobs.ts';
