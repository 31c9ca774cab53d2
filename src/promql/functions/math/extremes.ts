// Go's math.Max and math.Min. Unlike in JavaScript, the result of an infinity and NaN is the infinity.

export function maxOf(a: number, b: number): number {
  return a === Infinity || b === Infinity ? Infinity : Math.max(a, b);
}

export function minOf(a: number, b: number): number {
  return a === -Infinity || b === -Infinity ? -Infinity : Math.min(a, b);
}

/** `max_of` and `min_of` of PromQL, which ignore one NaN. */
export const maxIgnoringNan = (a: number, b: number): number => (a < b || Number.isNaN(a) ? b : a);
export const minIgnoringNan = (a: number, b: number): number => (a > b || Number.isNaN(a) ? b : a);
