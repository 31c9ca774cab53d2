// Handles the labels of a series that is not in the raw-hash cache: checks them, writes their canonical form (docs/formats/labels.md) and
// computes the fingerprint. This normally runs once for each series and process, not for each sample.
//
// The label table has one entry of 16 bytes for each label of the present series: address and length of its name, address and length of its
// value, all within the decompressed request. Both versions of remote write add labels to it, each in its own way.
import { compareBytes } from '../common/bytes.ts';
import { sipHash128 } from '../common/siphash.ts';
import {
  canonicalAddress, labelNameBytesMax, labelsCountMax, labelSortAddress, labelTableAddress,
  labelValueBytesMax, seriesLabelBytesMax, tenantAddress, tenantLabelAddress,
} from './layout.ts';
import {
  labelNameDuplicate, labelNameEmpty, labelNameInvalid, labelNameTooLong, labelReserved, labelsTooLong, labelsTooMany,
  labelValueInvalid, labelValueTooLong, metricNameMissing, reject,
} from './rejections.ts';
import { tenantBytes } from './tenant.ts';

// The key for fingerprints of series, "timbala.series.1". It is part of the formats and must never change.
const fingerprintKey0: u64 = 0x2e616c61626d6974;
const fingerprintKey1: u64 = 0x312e736569726573;

const entryBytes: usize = 16;
const entryNameBytes: usize = 4;
const entryValue: usize = 8;
const entryValueBytes: usize = 12;

/** The canonical form of the last series, and its length; 0 if the series was refused. */
export let canonicalStart: usize = 0;
export let canonicalBytes: u32 = 0;

/** Length of the labels in the table, written in full. The canonical form is never longer. */
export let labelsBytes: u32 = 0;

let canonicalNext: usize = 0;
let labelsCount: u32 = 0;
let sorted: bool = false;

// The reason for refusing the series, and the name of the label that caused it.
const notRefused: u32 = 0xffffffff;
let refusal: u32 = notRefused;
let refusedName: usize = 0;
let refusedNameBytes: u32 = 0;

/** Empties the memory for canonical labels. Call before each request. */
export function beginCanonical(): void {
  canonicalNext = canonicalAddress;
}

/** Empties the label table. Call before each series. */
export function beginLabels(): void {
  canonicalBytes = 0;
  labelsBytes = 0;
  labelsCount = 0;
  sorted = true;
  refusal = notRefused;
}

/**
 * Completes a series: sets canonicalStart and canonicalBytes, and writes the fingerprint to `fingerprintTarget`. If the series is invalid,
 * refuses it instead.
 */
export function finishLabels(message: usize, messageEnd: usize, samplesCount: u32, fingerprintTarget: usize): void {
  if (refusal == notRefused) checkNames();
  if (refusal == notRefused && tenantBytes > 0) insertTenant();
  if (refusal == notRefused) writeCanonical();
  if (refusal != notRefused) {
    reject(refusal, samplesCount, message, messageEnd, refusedName, refusedNameBytes, 0);
    return;
  }
  sipHash128(canonicalStart, canonicalBytes, fingerprintKey0, fingerprintKey1, fingerprintTarget);
}

/** Refuses the series, unless it was refused before. `name` is the label that caused it. */
export function refuse(reason: u32, name: usize, nameBytes: u32): void {
  if (refusal != notRefused) return;
  refusal = reason;
  refusedName = name;
  refusedNameBytes = nameBytes;
}

/** Adds a label to the table, or refuses the series. */
export function addLabel(
  name: usize,
  nameBytes: u32,
  isNameUtf8: bool,
  value: usize,
  valueBytes: u32,
  isValueUtf8: bool,
): void {
  if (labelsCount == labelsCountMax) refuse(labelsTooMany, 0, 0);
  else if (nameBytes == 0) refuse(labelNameEmpty, 0, 0);
  else if (nameBytes > labelNameBytesMax) refuse(labelNameTooLong, name, nameBytes);
  else if (!isNameUtf8) refuse(labelNameInvalid, name, nameBytes);
  else if (valueBytes > labelValueBytesMax) refuse(labelValueTooLong, name, nameBytes);
  else if (!isValueUtf8) refuse(labelValueInvalid, name, nameBytes);
  if (refusal != notRefused) return;
  const entry = labelTableAddress + <usize>labelsCount * entryBytes;
  store<u32>(entry, name);
  store<u32>(entry, nameBytes, entryNameBytes);
  store<u32>(entry, value, entryValue);
  store<u32>(entry, valueBytes, entryValueBytes);
  if (labelsCount > 0 && compareNames(entry - entryBytes, entry) >= 0) sorted = false;
  // The two lengths take at most six bytes, because they are below 2²¹. The limits keep the sum from overflowing.
  labelsBytes += nameBytes + valueBytes + 6;
  labelsCount++;
}

function compareNames(left: usize, right: usize): i32 {
  return compareBytes(load<u32>(left), load<u32>(left, entryNameBytes), load<u32>(right), load<u32>(right, entryNameBytes));
}

/** "__name__" as a little-endian word. */
export const metricNameWord: u64 = 0x5f5f656d616e5f5f;
// "__tenant__" as a word and the remaining bytes. No sender may use this label.
const tenantWord: u64 = 0x746e616e65745f5f;
const tenantRest: u16 = 0x5f5f;
const tenantNameBytes: u32 = 10;
// "__value_kind__", the label of companion series, as its first and its last eight bytes.
const kindWord: u64 = 0x5f65756c61765f5f;
const kindRest: u64 = 0x5f5f646e696b5f65;

/** Sorts the table. Refuses a repeated name, even if its values are empty, and a missing metric name. */
function checkNames(): void {
  if (!sorted) sortTable();
  const tableEnd = labelTableAddress + <usize>labelsCount * entryBytes;
  let hasMetricName = false;
  for (let entry = labelTableAddress; entry < tableEnd; entry += entryBytes) {
    const name: usize = load<u32>(entry);
    const nameBytes = load<u32>(entry, entryNameBytes);
    if (nameBytes == 8 && load<u64>(name) == metricNameWord) hasMetricName = load<u32>(entry, entryValueBytes) > 0;
    if (!sorted && entry > labelTableAddress && compareNames(entry - entryBytes, entry) == 0) {
      refuse(labelNameDuplicate, name, nameBytes);
    }
    if (isReserved(name, nameBytes) && load<u32>(entry, entryValueBytes) > 0) refuse(labelReserved, name, nameBytes);
  }
  if (!hasMetricName) refuse(metricNameMissing, 0, 0);
}

function isReserved(name: usize, bytes: u32): bool {
  if (bytes == tenantNameBytes) return load<u64>(name) == tenantWord && load<u16>(name, 8) == tenantRest;
  return bytes == 14 && load<u64>(name) == kindWord && load<u64>(name, 6) == kindRest;
}

/** What the label of the tenant adds to the canonical form. */
export function tenantLabelBytes(): u32 {
  return tenantBytes == 0 ? 0 : tenantNameBytes + tenantBytes + 2;
}

/** Adds the label of the tenant to the sorted table. It counts for the limits like any other. */
function insertTenant(): void {
  store<u64>(tenantLabelAddress, tenantWord);
  store<u16>(tenantLabelAddress, tenantRest, 8);
  addLabel(tenantLabelAddress, tenantNameBytes, true, tenantAddress, tenantBytes, true);
  let entry = labelTableAddress + <usize>(labelsCount - 1) * entryBytes;
  for (; entry > labelTableAddress && compareNames(entry - entryBytes, entry) > 0; entry -= entryBytes) {
    const tenant = v128.load(entry);
    v128.store(entry, v128.load(entry - entryBytes));
    v128.store(entry - entryBytes, tenant);
  }
}

/** A bottom-up merge sort. It needs few comparisons for any order, because the sender chooses the order. */
function sortTable(): void {
  let from = labelTableAddress;
  let to = labelSortAddress;
  for (let width: u32 = 1; width < labelsCount; width <<= 1) {
    for (let start: u32 = 0; start < labelsCount; start += width << 1) {
      merge(from, to, start, min(start + width, labelsCount), min(start + (width << 1), labelsCount));
    }
    const swapped = from;
    from = to;
    to = swapped;
  }
  if (from != labelTableAddress) memory.copy(labelTableAddress, from, <usize>labelsCount * entryBytes);
}

/** Merges the entries [start, middle) and [middle, end) of `from` into `to`. */
function merge(from: usize, to: usize, start: u32, middle: u32, end: u32): void {
  let left = start;
  let right = middle;
  for (let i = start; i < end; i++) {
    const takeLeft =
      left < middle &&
      (right == end || compareNames(from + <usize>left * entryBytes, from + <usize>right * entryBytes) <= 0);
    const taken = takeLeft ? left++ : right++;
    v128.store(to + <usize>i * entryBytes, v128.load(from + <usize>taken * entryBytes));
  }
}

/** Writes all labels with a value after those of earlier series. */
function writeCanonical(): void {
  if (labelsBytes > seriesLabelBytesMax) {
    refuse(labelsTooLong, 0, 0);
    return;
  }
  const tableEnd = labelTableAddress + <usize>labelsCount * entryBytes;
  canonicalStart = canonicalNext;
  let to = canonicalStart;
  for (let entry = labelTableAddress; entry < tableEnd; entry += entryBytes) {
    if (load<u32>(entry, entryValueBytes) == 0) continue;
    to = writeText(to, load<u32>(entry), load<u32>(entry, entryNameBytes));
    to = writeText(to, load<u32>(entry, entryValue), load<u32>(entry, entryValueBytes));
  }
  canonicalBytes = <u32>(to - canonicalStart);
  canonicalNext = to;
}

/** Writes the length as a varint, then the bytes, 16 at a time. May write into the slack. */
function writeText(to: usize, source: usize, bytesCount: u32): usize {
  let rest = bytesCount;
  while (rest >= 128) {
    store<u8>(to++, rest | 128);
    rest >>= 7;
  }
  store<u8>(to++, rest);
  for (let i: usize = 0; i < <usize>bytesCount; i += 16) v128.store(to + i, v128.load(source + i));
  return to + bytesCount;
}
