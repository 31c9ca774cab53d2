// Prints the magnitude of a finite number as Go's verbs %e, %f and %g do. Go rounds ties to the even digit and JavaScript does not, so
// this works on the exact decimal digits.

/** The number 0.DIGITS × 10^point. `digits` has no zero at its end, and is empty for 0. */
interface Decimal {
  readonly digits: string;
  readonly point: number;
}

const decimal = (digits: string, point: number): Decimal =>
  /[1-9]/.test(digits) ? { digits: digits.replace(/0+$/, ''), point } : { digits: '', point: 1 };

function shortest(value: number): Decimal {
  const [mantissa = '', exponent] = value.toExponential().split('e');
  return decimal(mantissa.replace('.', ''), Number(exponent) + 1);
}

function exact(value: number): Decimal {
  let whole = value;
  let doublingsCount = 0;
  for (; !Number.isInteger(whole); doublingsCount++) whole *= 2;
  const digits = String(BigInt(whole) * 5n ** BigInt(doublingsCount));
  return decimal(digits, digits.length - doublingsCount);
}

function rounded({ digits, point }: Decimal, count: number): Decimal {
  if (count >= digits.length) return { digits, point };
  if (count < 0) return decimal('', 0);
  const kept = BigInt(digits.slice(0, count));
  const rest = digits.slice(count);
  const isUp = rest > '5' || (rest === '5' && kept % 2n === 1n);
  const result = String(isUp ? kept + 1n : kept);
  return decimal(result, point + result.length - count);
}

function withExponent({ digits, point }: Decimal, decimalsCount: number, hasPoint: boolean): string {
  const padded = digits.padEnd(decimalsCount + 1, '0');
  const exponent = `${point < 1 ? '-' : '+'}${String(Math.abs(point - 1)).padStart(2, '0')}`;
  return `${padded[0]}${hasPoint || decimalsCount > 0 ? '.' : ''}${padded.slice(1)}e${exponent}`;
}

function fixed({ digits, point }: Decimal, decimalsCount: number, hasPoint: boolean): string {
  const wholeCount = Math.max(point, 1);
  const padded = ('0'.repeat(wholeCount - point) + digits).padEnd(wholeCount + decimalsCount, '0');
  return `${padded.slice(0, wholeCount)}${hasPoint || decimalsCount > 0 ? '.' : ''}${padded.slice(wholeCount)}`;
}

/** `isSharp`: the flag #, which keeps the point, and the zeros at the end of %g. */
export function magnitudeText(value: number, verb: string, precision: number | undefined, isSharp: boolean): string {
  if (verb !== 'g') {
    const all = exact(value);
    const count = precision ?? 6;
    return verb === 'e'
      ? withExponent(rounded(all, count + 1), count, isSharp)
      : fixed(rounded(all, all.point + count), count, isSharp);
  }
  const countMax = Math.max(1, precision ?? 6);
  const number = precision === undefined ? shortest(value) : rounded(exact(value), countMax);
  const count = Math.max(number.digits.length, isSharp ? countMax : 1);
  const exponent = number.point - 1;
  if (exponent < -4 || exponent >= countMax) return withExponent(number, count - 1, isSharp);
  return fixed(number, Math.max(0, count - number.point), isSharp);
}
