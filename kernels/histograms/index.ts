// The histograms kernel: compares and subtracts native histograms in their canonical bytes (docs/formats/histograms.md), for `rate`. It
// takes only counters with integer counts and without custom bounds, and leaves all others to src/promql/histograms/. It holds the last two
// histograms that it has read. The binding is src/wasm/histograms.ts.
//
// slot    {count f64, zero count f64, zero threshold u64, schema u32, 4 bytes, positive side, negative side}
// side    {end of its buckets u32, 12 bytes, buckets}
// bucket  {index f64, count f64}

/** src/wasm/histograms.ts has the same constant. */
const inputBytesMax: usize = 16 * 1024;
const entryBytes: usize = 16;
const slotZeroCount: usize = 8;
const slotZeroThreshold: usize = 16;
const slotSchema: usize = 24;
const slotSides: usize = 32;
/** A bucket takes at least two bytes of the input. */
const slotBytes: usize = slotSides + entryBytes * (2 + inputBytesMax / 2);

const input: usize = 1024;
/** A varint that begins at the end of the input is read before its length is checked. */
const firstSlot: usize = input + inputBytesMax + 64;
const output: usize = firstSlot + 2 * slotBytes;

const floatCountsOrGauge: u8 = 3;
const schemaAt: usize = 1;
const zeroThresholdAt: usize = 2;
const countAt: usize = 18;
/** Seven bytes hold 49 bits, so differences are exact. */
const varintBitsMax: u64 = 49;

let before: usize = firstSlot;
let now: usize = firstSlot + slotBytes;
/** The next byte of the input. It is past the end after a varint that is too long. */
let next: usize = 0;

export function inputAddress(): usize {
  return input;
}

export function outputAddress(): usize {
  return output;
}

/** Reads the histogram in the input. Returns false if it is malformed, or of a kind that this kernel does not take. */
export function read(length: usize): bool {
  const slot = before;
  before = now;
  now = slot;
  if ((load<u8>(input) & floatCountsOrGauge) != 0) return false;
  store<u32>(slot, load<u8>(input, schemaAt), slotSchema);
  store<u64>(slot, load<u64>(input, zeroThresholdAt), slotZeroThreshold);
  next = input + countAt;
  store<f64>(slot, <f64>readVarint());
  store<f64>(slot, <f64>readVarint(), slotZeroCount);
  const end = input + length;
  if (readVarint() != 0) return false;
  const negative = readSide(slot + slotSides, end);
  return negative != 0 && readSide(negative, end) != 0 && next == end;
}

/** Returns the end of the side, or 0. */
function readSide(side: usize, end: usize): usize {
  let bucket = side + entryBytes;
  let index: i64 = 0;
  for (let left = readVarint(); left > 0; left--) {
    if (next >= end) return 0;
    const written = readVarint();
    index = bucket == side + entryBytes ? (written >> 1) ^ -(written & 1) : index + 1 + written;
    store<f64>(bucket, <f64>index);
    store<f64>(bucket, <f64>readVarint(), 8);
    bucket += entryBytes;
  }
  store<u32>(side, bucket);
  return bucket;
}

@inline
function readVarint(): i64 {
  const first = <i64>load<u8>(next++);
  return first < 128 ? first : readRest(first & 127);
}

function readRest(value: i64): i64 {
  for (let shift: u64 = 7; shift < varintBitsMax; shift += 7) {
    const byte = <i64>load<u8>(next++);
    value |= (byte & 127) << shift;
    if (byte < 128) return value;
  }
  next = input + inputBytesMax + 1;
  return 0;
}

/** True if the last histogram has the resolution of the one before, and no count is lower. */
export function hasGrown(): bool {
  if (load<u32>(now, slotSchema) != load<u32>(before, slotSchema)) return false;
  if (load<u64>(now, slotZeroThreshold) != load<u64>(before, slotZeroThreshold)) return false;
  if (load<f64>(now) < load<f64>(before) || load<f64>(now, slotZeroCount) < load<f64>(before, slotZeroCount)) return false;
  const side = now + slotSides;
  const sideBefore = before + slotSides;
  return hasSideGrown(side, sideBefore) && hasSideGrown(load<u32>(side), load<u32>(sideBefore));
}

function hasSideGrown(side: usize, sideBefore: usize): bool {
  const end = <usize>load<u32>(side);
  let bucket = side + entryBytes;
  for (let old = sideBefore + entryBytes; old < <usize>load<u32>(sideBefore); old += entryBytes) {
    while (bucket < end && load<f64>(bucket) < load<f64>(old)) bucket += entryBytes;
    if (bucket == end || load<f64>(bucket) != load<f64>(old) || load<f64>(bucket, 8) < load<f64>(old, 8)) return false;
    bucket += entryBytes;
  }
  return true;
}

/**
 * Writes the buckets of one side of the last histogram, less those of the one before, to the output. Leaves out empty ones, and returns the
 * number of the others. The last histogram must have grown from the one before.
 */
export function subtractSide(isNegative: bool): u32 {
  const side = isNegative ? <usize>load<u32>(now, slotSides) : now + slotSides;
  const sideBefore = isNegative ? <usize>load<u32>(before, slotSides) : before + slotSides;
  const oldEnd = <usize>load<u32>(sideBefore);
  let old = sideBefore + entryBytes;
  let target = output;
  for (let bucket = side + entryBytes; bucket < <usize>load<u32>(side); bucket += entryBytes) {
    let count = load<f64>(bucket, 8);
    if (old < oldEnd && load<f64>(old) == load<f64>(bucket)) {
      count -= load<f64>(old, 8);
      old += entryBytes;
    }
    store<f64>(target, load<f64>(bucket));
    store<f64>(target, count, 8);
    if (count != 0) target += entryBytes;
  }
  return <u32>((target - output) / entryBytes);
}

export function subtractZeroCounts(): f64 {
  return load<f64>(now, slotZeroCount) - load<f64>(before, slotZeroCount);
}
