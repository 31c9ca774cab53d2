// Writes TimeSeries messages of remote write 1.0, one for each sample. Labels are not sorted: a node sorts those of a new series itself.
import { takeOutput } from './host.ts';
import { bytesOffset, entryEnd, flagsOffset, hasCommon, hasGaps } from './layout.ts';
import { outputAddress, outputBytesUsual, scratchAddress } from './memory.ts';

const seriesTag: u8 = 0x0a;
const sampleTag: u8 = 0x12;
const valueTag: u8 = 0x09;
const timeTag: u8 = 0x10;
export const exemplarTag: u8 = 0x1a;
export const histogramTag: u8 = 0x22;

let end: usize = outputAddress;
let common: usize = 0;
let commonBytes: usize = 0;

/** Takes the Label fields that most series of the target have. */
export function openOutput(labels: usize, bytesCount: usize): void {
  end = outputAddress;
  common = labels;
  commonBytes = bytesCount;
}

export function flushOutput(): void {
  if (end > outputAddress) takeOutput(outputAddress, end);
  end = outputAddress;
}

function varintBytes(value: u64): usize {
  return <usize>(70 - clz(value | 1)) / 7;
}

function writeVarint(start: usize, value: u64): usize {
  let at = start;
  let rest = value;
  for (; rest >= 128; rest >>= 7) store<u8>(at++, <u8>rest | 128);
  store<u8>(at, <u8>rest);
  return at + 1;
}

/** Faster than `memory.copy` for short texts. Writes up to 15 bytes too many. */
function copy(target: usize, source: usize, bytesCount: usize): usize {
  for (let done: usize = 0; done < bytesCount; done += 16) v128.store(target + done, v128.load(source + done));
  return target + bytesCount;
}

/** Writes all but the content of the last field, and returns the place for that. */
function beginSeries(entry: usize, tag: u8, contentBytes: usize): usize {
  if (end - outputAddress >= outputBytesUsual) flushOutput();
  const flags = load<u8>(entry, flagsOffset);
  const sharedEnd = flags & hasCommon ? commonBytes : 0;
  const gaps = entry + bytesOffset + (flags & hasGaps ? 1 : 0);
  const own = gaps + (flags & hasGaps ? 8 * <usize>load<u8>(entry, bytesOffset) : 0);
  const ownBytes = entryEnd(entry) - own;
  let sharedBytes = sharedEnd;
  for (let gap = gaps; gap < own; gap += 8) sharedBytes -= load<usize>(gap, 4) - load<usize>(gap);
  store<u8>(end, seriesTag);
  let at = copy(writeVarint(end + 1, ownBytes + sharedBytes + 1 + varintBytes(contentBytes) + contentBytes), own, ownBytes);
  let from: usize = 0;
  for (let gap = gaps; gap < own; gap += 8) {
    at = copy(at, common + from, load<usize>(gap) - from);
    from = load<usize>(gap, 4);
  }
  at = copy(at, common + from, sharedEnd - from);
  store<u8>(at, tag);
  return writeVarint(at + 1, contentBytes);
}

export function writeSample(entry: usize, bits: u64, timeMs: i64): void {
  const at = beginSeries(entry, sampleTag, 10 + varintBytes(timeMs));
  store<u8>(at, valueTag);
  store<u64>(at, bits, 1);
  store<u8>(at, timeTag, 9);
  end = writeVarint(at + 10, timeMs);
}

/** The message is in the scratch area. */
export function writeMessage(entry: usize, tag: u8, bytesCount: usize): void {
  end = copy(beginSeries(entry, tag, bytesCount), scratchAddress, bytesCount);
}
