// `npm run folders`: draws the folders that a write and a query of a cluster cross, in order.
import { requestFolders } from './request-folders.ts';

process.stdout.write(`${await requestFolders()}\n`);
