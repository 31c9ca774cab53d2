// Joins and searches arrays of numbers.

/** A new array with the elements of all `arrays`, in order. They are copied as bytes, so a NaN such as the stale marker keeps its bits. */
export function concatenated<Whole extends Uint32Array | Float64Array>(
  Type: new (length: number) => Whole,
  arrays: readonly (Whole extends Uint32Array ? Uint32Array : Float64Array)[],
): Whole {
  const whole = new Type(arrays.reduce((length, array) => length + array.length, 0));
  let at = 0;
  for (const array of arrays) {
    whole.set(array, at);
    at += array.length;
  }
  return whole;
}

/** How many of these numbers are at most `limit`. */
export function countUpTo(ascending: ArrayLike<number>, limit: number): number {
  let low = 0;
  for (let high = ascending.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((ascending[middle] as number) <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}
