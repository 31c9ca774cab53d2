// The result of decoding a request, the same for both versions of remote write. Each row has a series' message and the hash of its labels.
// The samples are in columns, and histograms and exemplars are noted with their positions. version-1.ts and version-2.ts read the series.
//
// Nearly every sample has one of two shapes: 18 bytes, or 9 if the value is 0 and left out. They are recognized without reading each field.
import { clearConverted, convertedEnd, convertHistogram, standIn } from './histograms.ts';
import {
  convertedAddress, exemplarBytes, exemplarsAddress, exemplarsCountMax, headerConvertedBytes, headerErrorOffset, headerExemplarsCount,
  headerHistogramsCount, headerMetadataCount, headerRowsCount, headerSamplesCount, headerStartsCount, histogramBytes,
  histogramsAddress, histogramsCountMax, metadataAddress, metadataCountMax, rawAddress, rowBytes, rowsAddress, rowsCountMax,
  samplesCountMax, samplesEndAddress, startBytes, startsAddress, startsCountMax, timestampsAddress, valuesAddress,
} from './layout.ts';
import { fieldContent, fieldNumber, fieldWireType, readField, readVarint, wireFixed64, wireVarint } from '../common/protobuf.ts';
import { hashHigh, hashLow } from '../common/raw-hash.ts';
import { outOfBoundsFuture, outOfBoundsOld, reject } from './rejections.ts';
import { statusOk, statusProtobufCorrupt, statusSamplesTooMany } from './status.ts';
import { saltHigh, saltLow } from './tenant.ts';

// A row: start and end of the series' message, start and end of its labels, and the raw hash. The end of the labels is 0 if they are not
// contiguous or too long to hash.
export const rowMessage: usize = 0;
export const rowMessageEnd: usize = 4;
export const rowLabels: usize = 8;
export const rowLabelsEnd: usize = 12;
export const rowHash: usize = 16;

export let rowsCount: u32 = 0;
export let latestMs: i64 = 0;
let earliestMs: i64 = 0;
let samplesCount: u32 = 0;
let histogramsCount: u32 = 0;
let startsCount: u32 = 0;
let metadataCount: u32 = 0;
let exemplarsCount: u32 = 0;
/** Address of the error in a corrupt message. */
let corruptAt: usize = 0;

/** Sets the accepted time range. Samples and histograms before `minMs` or after `maxMs` are refused. */
export function setBounds(minMs: i64, maxMs: i64): void {
  earliestMs = minMs;
  latestMs = maxMs;
}

export function clearColumns(): void {
  rowsCount = 0;
  samplesCount = 0;
  histogramsCount = 0;
  startsCount = 0;
  metadataCount = 0;
  exemplarsCount = 0;
  clearConverted();
}

export function publishColumns(): void {
  store<u32>(headerRowsCount, rowsCount);
  store<u32>(headerSamplesCount, samplesCount);
  store<u32>(headerHistogramsCount, histogramsCount);
  store<u32>(headerStartsCount, startsCount);
  store<u32>(headerMetadataCount, metadataCount);
  store<u32>(headerExemplarsCount, exemplarsCount);
  store<u32>(headerConvertedBytes, convertedEnd - convertedAddress);
  store<u32>(headerErrorOffset, corruptAt - rawAddress);
}

export function corrupt(at: usize): i32 {
  corruptAt = at;
  return statusProtobufCorrupt;
}

/** Index after the last sample of a row. */
export function samplesEndOf(row: u32): u32 {
  return load<u32>(samplesEndAddress + (<usize>row << 2));
}

/** Adds a row with all samples since the last row. If `labelsEnd` is not 0, hashLow and hashHigh must contain the hash of the labels. */
export function addRow(message: usize, messageEnd: usize, labels: usize, labelsEnd: usize): void {
  const row = rowsAddress + <usize>rowsCount * rowBytes;
  store<u32>(row, message, rowMessage);
  store<u32>(row, messageEnd, rowMessageEnd);
  store<u32>(row, labels, rowLabels);
  store<u32>(row, labelsEnd, rowLabelsEnd);
  if (labelsEnd != 0) {
    store<u64>(row, hashLow ^ saltLow, rowHash);
    store<u64>(row, hashHigh ^ saltHigh, rowHash + 8);
  }
  store<u32>(samplesEndAddress + (<usize>rowsCount << 2), samplesCount);
  rowsCount++;
}

/** Notes the position of metadata in the request. Ignores metadata beyond the limit. */
export function addMetadata(message: usize, messageEnd: usize): void {
  if (metadataCount == metadataCountMax) return;
  const record = metadataAddress + (<usize>metadataCount << 3);
  store<u32>(record, message);
  store<u32>(record, messageEnd, 4);
  metadataCount++;
}

/** Notes an exemplar of the present series. TypeScript reads its message later, because a request must not fail for an invalid exemplar. */
export function addExemplar(message: usize, end: usize): void {
  if (exemplarsCount == exemplarsCountMax) return;
  const record = exemplarsAddress + <usize>exemplarsCount * exemplarBytes;
  store<u32>(record, rowsCount);
  store<u32>(record, message, 4);
  store<u32>(record, end, 8);
  exemplarsCount++;
}

// The two usual shapes of a sample. The first is field 2 with 16 bytes: field 1 (fixed64), then field 2 (a varint of 6 bytes, for the years
// 1971 to 2109). The second is field 2 with 7 bytes: only field 2, because the value is 0. The last 8 bytes of both are one byte, the tag
// 0x10 and the varint.
const wholeSampleBytes: usize = 18;
const zeroSampleBytes: usize = 9;
const endMask: u64 = 0x808080808080ff00;
const endPattern: u64 = 0x0080808080801000;

/** Length of the usual sample that seems to end at `end`; 0 if none does. It must not begin before `start`. */
export function usualSampleBefore(start: usize, end: usize): usize {
  const space = end - start;
  if (space < zeroSampleBytes || (load<u64>(end - 8) & endMask) != endPattern) return 0;
  if (space >= wholeSampleBytes && (load<u32>(end - wholeSampleBytes) & 0xffffff) == 0x091012) return wholeSampleBytes;
  return load<u16>(end - zeroSampleBytes) == 0x0712 ? zeroSampleBytes : 0;
}

/** Length of the usual sample that begins at `at`, where a field begins; 0 if there is none before `end`. */
export function usualSampleAt(at: usize, end: usize): usize {
  const bytesCount: usize = select(wholeSampleBytes, zeroSampleBytes, (load<u32>(at) & 0xffffff) == 0x091012);
  if (bytesCount == zeroSampleBytes && load<u16>(at) != 0x0712) return 0;
  return at + bytesCount <= end && (load<u64>(at + bytesCount - 8) & endMask) == endPattern ? bytesCount : 0;
}

/** Adds the usual samples that fill [start, end). Returns false and adds none if one is out of bounds or there is no room. */
export function takeUsualSamples(start: usize, end: usize): bool {
  if (<usize>(samplesCountMax - samplesCount) * zeroSampleBytes < end - start) return false;
  let count = samplesCount;
  for (let at = start; at < end; count++) {
    let value: u64 = 0;
    if (load<u8>(at, 1) == 0x10) {
      value = load<u64>(at, 3);
      at += wholeSampleBytes;
    } else {
      at += zeroSampleBytes;
    }
    const timestampMs = sixByteVarint(load<u64>(at - 8) >> 16);
    if (timestampMs < earliestMs || timestampMs > latestMs) return false;
    store<i64>(timestampsAddress + (<usize>count << 3), timestampMs);
    store<u64>(valuesAddress + (<usize>count << 3), value);
  }
  samplesCount = count;
  return true;
}

/** The value of a varint of six bytes. The first one is the lowest. */
function sixByteVarint(bytes: u64): i64 {
  let groups = bytes & 0x7f7f7f7f7f7f;
  groups = (groups & 0x007f007f007f) | ((groups & 0x7f007f007f00) >> 1);
  return (groups & 0x3fff) | ((groups >> 2) & (0x3fff << 14)) | ((groups >> 4) & (<u64>0x3fff << 28));
}

// The present series: the counts before it, the number of its samples that are out of bounds on either side, and the first timestamp of
// those.
let firstSample: u32 = 0;
let firstHistogram: u32 = 0;
let firstExemplar: u32 = 0;
let oldCount: u32 = 0;
let oldMs: i64 = 0;
let futureCount: u32 = 0;
let futureMs: i64 = 0;

/** Call before `walkSample` and `walkHistogram` read a series. */
export function beginSeries(): void {
  firstSample = samplesCount;
  firstHistogram = histogramsCount;
  firstExemplar = exemplarsCount;
  oldCount = 0;
  futureCount = 0;
}

/** Adds the row of the present series, unless it has neither exemplars nor samples in bounds. For the labels, see `addRow`. */
export function endSeries(message: usize, messageEnd: usize, labels: usize, labelsEnd: usize): i32 {
  if (oldCount > 0) reject(outOfBoundsOld, oldCount, message, messageEnd, 0, 0, oldMs);
  if (futureCount > 0) reject(outOfBoundsFuture, futureCount, message, messageEnd, 0, 0, futureMs);
  const isEmpty = samplesCount == firstSample && histogramsCount == firstHistogram && exemplarsCount == firstExemplar;
  if (isEmpty) return statusOk;
  if (rowsCount == rowsCountMax) return statusSamplesTooMany;
  addRow(message, messageEnd, labels, labelsEnd);
  return statusOk;
}

function isInBounds(timestampMs: i64): bool {
  if (timestampMs < earliestMs) {
    if (oldCount++ == 0) oldMs = timestampMs;
    return false;
  }
  if (timestampMs > latestMs) {
    if (futureCount++ == 0) futureMs = timestampMs;
    return false;
  }
  return true;
}

function addSample(timestampMs: i64, value: u64): i32 {
  if (samplesCount == samplesCountMax) return statusSamplesTooMany;
  store<i64>(timestampsAddress + (<usize>samplesCount << 3), timestampMs);
  store<u64>(valuesAddress + (<usize>samplesCount << 3), value);
  samplesCount++;
  return statusOk;
}

/** Notes the start timestamp of a sample or histogram in the present series; 0 means unknown. */
function addStart(timestampMs: i64, startMs: i64): i32 {
  if (startMs == 0) return statusOk;
  if (startsCount == startsCountMax) return statusSamplesTooMany;
  const record = startsAddress + <usize>startsCount * startBytes;
  store<u32>(record, rowsCount);
  store<i64>(record, timestampMs, 8);
  store<f64>(record, <f64>startMs, 16);
  startsCount++;
  return statusOk;
}

/** Reads a Sample message. Value and timestamp have the same fields in both versions; only 2.0 has start timestamps. */
export function walkSample(message: usize, end: usize): i32 {
  let value: u64 = 0;
  let timestampMs: i64 = 0;
  let startMs: i64 = 0;
  for (let at = message; at < end; ) {
    const next = readField(at, end);
    if (next == 0) return corrupt(at);
    if (fieldNumber == 1) {
      if (fieldWireType != wireFixed64) return corrupt(at);
      value = load<u64>(fieldContent);
    } else if (fieldNumber == 2) {
      if (fieldWireType != wireVarint) return corrupt(at);
      timestampMs = readVarint(fieldContent, end);
    } else if (fieldNumber == 3 && fieldWireType == wireVarint) {
      startMs = readVarint(fieldContent, end);
    }
    at = next;
  }
  if (!isInBounds(timestampMs)) return statusOk;
  const status = addSample(timestampMs, value);
  return status == statusOk && value != staleMarker ? addStart(timestampMs, startMs) : status;
}

const histogramSum: u32 = 3;
const histogramTimestamp: u32 = 15;
const histogramStart: u32 = 17;
const staleMarker: u64 = 0x7ff0000000000002;

/**
 * Reads a Histogram message, which is the same in both versions. Notes its position, and converts it if histograms.ts can. If the sum is
 * the stale marker, the series has ended, and the marker is stored as an ordinary sample.
 */
export function walkHistogram(message: usize, end: usize): i32 {
  let sum: u64 = 0;
  let timestampMs: i64 = 0;
  let startMs: i64 = 0;
  for (let at = message; at < end; ) {
    const next = readField(at, end);
    if (next == 0) return corrupt(at);
    if (fieldNumber == histogramSum) {
      if (fieldWireType != wireFixed64) return corrupt(at);
      sum = load<u64>(fieldContent);
    } else if (fieldNumber == histogramTimestamp) {
      if (fieldWireType != wireVarint) return corrupt(at);
      timestampMs = readVarint(fieldContent, end);
    } else if (fieldNumber == histogramStart && fieldWireType == wireVarint) {
      startMs = readVarint(fieldContent, end);
    }
    at = next;
  }
  if (!isInBounds(timestampMs)) return statusOk;
  if (histogramsCount == histogramsCountMax) return statusSamplesTooMany;
  const isStale = sum == staleMarker;
  const record = histogramsAddress + <usize>histogramsCount * histogramBytes;
  store<u32>(record, rowsCount);
  store<u32>(record, isStale ? 0 : <u32>message, 4);
  store<u32>(record, isStale ? 0 : <u32>end, 8);
  store<i64>(record, timestampMs, 16);
  const converted = convertedEnd;
  if (!isStale && convertHistogram(message, end)) store<u64>(record, standIn, 24);
  store<u32>(record, <u32>(convertedEnd - converted), 12);
  histogramsCount++;
  return isStale ? addSample(timestampMs, staleMarker) : addStart(timestampMs, startMs);
}

// Index at which `histogramsOf` continues.
let nextHistogram: u32 = 0;

/** Call before `histogramsOf`. */
export function beginHistograms(): void {
  nextHistogram = 0;
}

/** The number of histograms in a row, without stale markers. Rows must be asked for in ascending order, but may be skipped. */
export function histogramsOf(row: u32): u32 {
  let count: u32 = 0;
  for (; nextHistogram < histogramsCount; nextHistogram++) {
    const record = histogramsAddress + <usize>nextHistogram * histogramBytes;
    if (load<u32>(record) > row) break;
    if (load<u32>(record) == row && load<u32>(record, 4) != 0) count++;
  }
  return count;
}
