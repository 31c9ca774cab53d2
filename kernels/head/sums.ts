// Adds up the hashes of the samples that a generation takes. Its flush must account for this sum (docs/decisions/0048-proved-rewrites.md).
//
// The sum has 128 bits, like the digests of parts. Sums of the lowest 32 bits, one for each group of partitions, tell which series are
// concerned if it differs.
//
// losers  {sum u128, ref u32}: where a reader learns of the values that it has dropped for others at the same timestamp
import { highHalf, lowHalf, timeWord, valueWord } from '../common/sample-hash';
import { seriesAt } from './entries';
import { allocate } from './generation';

// Fields of a generation. src/wasm/head-kernel.ts reads them.
const GENERATION_GROUP_SUMS: usize = 76;
const GENERATION_SUM: usize = 80;

const GROUPS_COUNT: u32 = 4096;
const GROUP_SUMS_BYTES: u32 = GROUPS_COUNT << 2;
const LOSERS_REF: usize = 16;

/** The most that `openSums` takes of the arena: the sums may not fit into the rest of a page. */
export function sumsBytesMax(generation: usize): u32 {
  return load<u32>(generation, GENERATION_GROUP_SUMS) == 0 ? 2 * GROUP_SUMS_BYTES : 0;
}

export function openSums(generation: usize): void {
  if (load<u32>(generation, GENERATION_GROUP_SUMS) == 0)
    store<u32>(generation, <u32>allocate(generation, GROUP_SUMS_BYTES), GENERATION_GROUP_SUMS);
}

/** `series`: its entry in the registry, which begins with the fingerprint. */
export function addSample(generation: usize, series: usize, timestamp: i64, value: u64): void {
  const ofTime = timeWord(load<u64>(series), timestamp);
  const ofValue = valueWord(load<u64>(series, 8), value);
  addToSums(generation, series, lowHalf(ofTime, ofValue), highHalf(ofTime, ofValue));
}

/** Takes a sample back that was added. */
export function removeSample(generation: usize, series: usize, timestamp: i64, value: u64): void {
  const ofTime = timeWord(load<u64>(series), timestamp);
  const ofValue = valueWord(load<u64>(series, 8), value);
  const low = lowHalf(ofTime, ofValue);
  addToSums(generation, series, -low, ~highHalf(ofTime, ofValue) + <u64>(low == 0));
}

export function addLoser(losers: usize, timestamp: i64, value: u64): void {
  const series = seriesAt(load<u32>(losers, LOSERS_REF));
  const ofTime = timeWord(load<u64>(series), timestamp);
  const ofValue = valueWord(load<u64>(series, 8), value);
  add(losers, lowHalf(ofTime, ofValue), highHalf(ofTime, ofValue));
}

function addToSums(generation: usize, series: usize, low: u64, high: u64): void {
  add(generation + GENERATION_SUM, low, high);
  const group = <usize>(load<u32>(generation, GENERATION_GROUP_SUMS) + ((load<u32>(series) & (GROUPS_COUNT - 1)) << 2));
  store<u32>(group, load<u32>(group) + <u32>low);
}

function add(sum: usize, low: u64, high: u64): void {
  const sumLow = load<u64>(sum) + low;
  store<u64>(sum, sumLow);
  store<u64>(sum, load<u64>(sum, 8) + high + <u64>(sumLow < low), 8);
}
