// Prints numbers as Go's %g does, for annotations and errors: the fewest digits that parse to the same value. Below 1e-4, and from 1e6 (or
// 10^digits) on, with an exponent of at least two digits.

/** `digits`: the greatest number of significant digits (%.2g). Undefined: as many as the value needs. */
export function formatGeneral(value: number, digits?: number): string {
  if (Number.isNaN(value)) return 'NaN';
  if (value === Infinity) return '+Inf';
  if (value === -Infinity) return '-Inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  if (digits === undefined && Number.isInteger(value) && Math.abs(value) < 1e6) return String(value);
  const scientific = digits === undefined ? value.toExponential() : value.toExponential(digits - 1);
  const exponentAt = scientific.lastIndexOf('e');
  const mantissa = scientific.slice(0, exponentAt);
  // Only a fixed number of digits can end with zeros.
  const trimmed = digits !== undefined && mantissa.includes('.') ? mantissa.replace(/\.?0+$/, '') : mantissa;
  const exponent = Number(scientific.slice(exponentAt + 1));
  if (exponent < -4 || exponent >= (digits ?? 6)) {
    const sign = exponent < 0 ? '-' : '+';
    return `${trimmed}e${sign}${String(Math.abs(exponent)).padStart(2, '0')}`;
  }
  const digitsCount = trimmed.replace(/[-.]/g, '').length;
  return Number(scientific).toFixed(Math.max(0, digitsCount - 1 - exponent));
}
