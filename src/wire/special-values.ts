// Spellings of infinities, stale markers and NaNs in text formats, and their bits. Bits are two unsigned halves,
// because a number may lose those of a NaN.
import { staleMarkerHigh, staleMarkerLow } from '../model/index.ts';

export interface ValueBits {
  readonly high: number;
  readonly low: number;
}

const infinityHigh = 0x7ff00000;
const signBit = 0x80000000;
/** The bits that Prometheus stores for NaN. */
const usualNan: ValueBits = { high: 0x7ff80000, low: 1 };
const infinity: ValueBits = { high: infinityHigh, low: 0 };
const minusInfinity: ValueBits = { high: infinityHigh + signBit, low: 0 };

const spellings: ReadonlyMap<string, ValueBits> = new Map([
  ['nan', usualNan],
  ['inf', infinity],
  ['+inf', infinity],
  ['-inf', minusInfinity],
  ['infinity', infinity],
  ['+infinity', infinity],
  ['-infinity', minusInfinity],
  ['stale', { high: staleMarkerHigh, low: staleMarkerLow }],
]);

/** Accepts any letter case. `NaN(7ff8000000000000)` is the NaN with these bits. Undefined for any other text. */
export function specialValueBits(text: string): ValueBits | undefined {
  const known = spellings.get(text.toLowerCase());
  if (known) return known;
  const [, highText = '', lowText = ''] = /^nan\(([0-9a-f]{8})([0-9a-f]{8})\)$/i.exec(text) ?? [];
  const high = Number.parseInt(highText, 16);
  const low = Number.parseInt(lowText, 16);
  const magnitude = high % signBit;
  return magnitude > infinityHigh || (magnitude === infinityHigh && low > 0) ? { high, low } : undefined;
}

/** A spelling of a NaN from which `specialValueBits` restores the same bits. */
export function nanText(high: number, low: number): string {
  if (high === usualNan.high && low === usualNan.low) return 'NaN';
  if (high === staleMarkerHigh && low === staleMarkerLow) return 'stale';
  return `NaN(${[high, low].map((half) => half.toString(16).padStart(8, '0')).join('')})`;
}
