export { answerQuestion } from './answers.ts';
export * from './contracts.ts';
export { Scraper } from './scraper.ts';
