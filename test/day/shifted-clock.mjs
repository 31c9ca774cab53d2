// Loaded into every thread of a node by `--import`: sets its wall clock by TEST_CLOCK_SHIFT_MS. The node reads that clock only
// through `Date.now` (src/node/clock.ts).
const shiftMs = Number(process.env.TEST_CLOCK_SHIFT_MS);
const now = Date.now;
Date.now = () => now() + shiftMs;
