// Joins typed arrays. They are copied as bytes, so a NaN such as the stale marker keeps its bits.

/** A new array of type `Type` with the elements of all `arrays`, in order. */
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
