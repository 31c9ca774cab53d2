// `npm run trial -- crowd`: a write and a query beside ten thousand clients that stand still. The exit status is 1 if either takes
// more than a second. Needs 21,000 open files between two processes (`ulimit -n 11000`).
import { mib } from '../../src/base/index.ts';
import { answerMsMax, timeBesideCrowd } from './crowd.ts';

const size = { uploadsCount: 100, uploadedBytes: mib, readersCount: 100, idleCount: 10_000 };
const { writeMs, queryMs } = await timeBesideCrowd(size);
const crowd = `${size.uploadsCount} stalled uploads, ${size.readersCount} readers that do not read, ${size.idleCount} idle connections`;
console.log(`beside ${crowd}: a write took ${writeMs.toFixed(1)} ms, query=1 ${queryMs.toFixed(1)} ms`);
if (Math.max(writeMs, queryMs) > answerMsMax) process.exitCode = 1;
