export { answerQuestion } from './answers.ts';
export type * from './contracts.ts';
export { Scraper } from './scraper.ts';
