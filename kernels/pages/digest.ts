// The digest of a run of samples: the sum, modulo 2^128, of a 128-bit hash of each sample (docs/formats/digests.md).
import { highHalf, lowHalf, timeWord, valueWord } from '../common/sample-hash.ts';
import { fingerprintAt, resultAt, timesAt, valuesAt } from './layout.ts';

/**
 * Adds the hashes of `count` samples to the sum at `resultAt`. The samples are at `timesAt` and `valuesAt`, and the fingerprint of their
 * series at `fingerprintAt`.
 */
export function addDigest(count: u32): void {
  const fingerprintLow = load<u64>(fingerprintAt);
  const fingerprintHigh = load<u64>(fingerprintAt, 8);
  let sumLow = load<u64>(resultAt);
  let sumHigh = load<u64>(resultAt, 8);
  for (let i: usize = 0; i < <usize>count << 3; i += 8) {
    const ofTime = timeWord(fingerprintLow, <i64>load<f64>(timesAt + i));
    const ofValue = valueWord(fingerprintHigh, load<u64>(valuesAt + i));
    const low = lowHalf(ofTime, ofValue);
    sumLow += low;
    sumHigh += highHalf(ofTime, ofValue) + <u64>(sumLow < low);
  }
  store<u64>(resultAt, sumLow);
  store<u64>(resultAt, sumHigh, 8);
}
