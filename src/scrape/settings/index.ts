export { inheritedKeys, intervalMsMin, jobShape, protocolTypes } from './job-shape.ts';
export { defaultsAt, jobAt, scrapeFileKeys, type ScrapeJob, type ScrapeSettings, scrapingAt } from './jobs.ts';
