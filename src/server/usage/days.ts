// How the usage report counts time.

/** Five weeks: a monthly reader has come by then, even if it waits for a working day. */
export const unreadDaysMin = 35;

/** `days` are ascending. */
export function countAfter(days: readonly number[], day: number): number {
  let [low, high] = [0, days.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((days[middle] as number) <= day) low = middle + 1;
    else high = middle;
  }
  return days.length - low;
}
