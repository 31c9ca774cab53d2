// How the usage report counts time.
import { countUpTo } from '../base/index.ts';

/** Five weeks: a monthly reader has come by then, even if it waits for a working day. */
export const unreadDaysMin = 35;

/** `days` are ascending. */
export const countAfter = (days: readonly number[], day: number): number => days.length - countUpTo(days, day);
