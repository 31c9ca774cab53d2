// The 128-bit hash of a sample (docs/formats/digests.md). Its halves are made of two words: one of the time, and one of the value.

/** The finalizer of splitmix64: every input bit affects every output bit. */
function mix(input: u64): u64 {
  let mixed = input;
  mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9;
  mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
  return mixed ^ (mixed >> 31);
}

export function timeWord(fingerprintLow: u64, timestamp: i64): u64 {
  return mix(fingerprintLow + <u64>timestamp);
}

export function valueWord(fingerprintHigh: u64, value: u64): u64 {
  return mix(fingerprintHigh + value);
}

export function lowHalf(ofTime: u64, ofValue: u64): u64 {
  return mix(ofTime ^ rotl<u64>(ofValue, 32));
}

export function highHalf(ofTime: u64, ofValue: u64): u64 {
  return mix(ofValue + rotl<u64>(ofTime, 21));
}
