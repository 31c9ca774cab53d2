// `npm run trial -- scrape [MINUTES]`: takeovers among real processes (takeovers.ts), by default within a window of ten minutes. It
// judges by the clock, so it needs the machine for itself.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { runTakeovers } from './takeovers.ts';
import { withEnding } from './support.ts';

const minutes = Number(process.argv[2] ?? 10);
console.log((await withEnding((t) => runTakeovers(t, 1.5 * minutes * secondMs, minutes * minuteMs))).join('\n'));
