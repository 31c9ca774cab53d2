// The memory map of the kernel. Every column ends with some slack, because it is read and written several numbers at a time.

/** The limits of a block. Its rows together have at most `stepsMax` steps, which is more than a client can ask for. */
export const samplesMax: usize = 16384;
export const seriesMax: usize = 256;
export const stepsMax: usize = 12288;

const slackBytes: usize = 64;
const samplesBytes: usize = 8 * samplesMax + slackBytes;
const stepsBytes: usize = 8 * stepsMax + slackBytes;

/** The samples of a block: f64. */
export const timesAt: usize = 1024;
export const valuesAt: usize = timesAt + samplesBytes;
/** By series, u32: the index of its first sample, the index after its last one, and its group. */
export const startsAt: usize = valuesAt + samplesBytes;
export const endsAt: usize = startsAt + 4 * seriesMax;
export const groupsAt: usize = endsAt + 4 * seriesMax;
/** By step, f64: the intervals between the samples of its window, if the block does not have all of them. */
export const intervalsAt: usize = groupsAt + 4 * seriesMax;

/** The rows, one after the other: f64, and u8 that is 1 at the steps with a value. */
export const resultsAt: usize = intervalsAt + stepsBytes;
export const presenceAt: usize = resultsAt + stepsBytes;
/** By series, i32: {steps with a value, the first and the end of the steps that can have one, samples, those that were used}. */
export const outcomesAt: usize = presenceAt + stepsMax + slackBytes;
export const outcomeBytes: usize = 20;

/** The timestamps for which the next columns hold, after their block has gone. */
export const knownTimesAt: usize = outcomesAt + outcomeBytes * seriesMax;
/** By step: the offsets of the first and the last sample of its window, u32. Both are `boundsBias` too high, so that none is negative. */
export const boundsAt: usize = knownTimesAt + samplesBytes;
export const boundsBias: u32 = 16;
/** By step, u8: 1 if its window has enough samples. */
export const hasValueAt: usize = boundsAt + stepsBytes;
/** By step, f64: the seconds between those samples, those by which a rate is extrapolated on each side, and the factor for that. */
export const sampledAt: usize = hasValueAt + stepsMax + slackBytes;
export const toStartAt: usize = sampledAt + stepsBytes;
export const toEndAt: usize = toStartAt + stepsBytes;
export const factorsAt: usize = toEndAt + stepsBytes;

/** The offsets of the samples of a series that are lower than the one before: i32. */
export const resetsAt: usize = factorsAt + stepsBytes;
/** The sums take the rest of the memory. */
export const sumsAt: usize = resetsAt + 4 * samplesMax;
