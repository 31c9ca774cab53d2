// What the kernel has been taught. The binding writes the records, and the kernel changes only the marks of texts.
//
//   slot     12 bytes of a key, and the address of its record. At most half of the slots are in use
//   record   f64 number for deltas; u32 each: count of texts, size of labels, bytes of symbols, detail, and the address of each text
//   text     u64 body that it was last written to; u32 each: its symbol there, the shape that has described it there, length; UTF-8
//
// The texts of *labels* are their names and values, and the detail is 1 if a bucket's own label could replace one of them. A *shape* has
// the series of a point: its texts are help and unit, and then for each series its name and the name and value of its own label, which may
// be empty. Its detail is the type of the metric.
import { compareBytes } from '../common/bytes.ts';

let tableAt: usize = 0;
let slotsMask: usize = 0;

/** Texts that the binding names. The first two are the first symbols of every body. */
export let emptyText: usize = 0;
export let metricNameText: usize = 0;
export let traceText: usize = 0;
export let spanText: usize = 0;

/** `slotsCount` is a power of two. */
export function setTable(address: usize, slotsCount: usize): void {
  tableAt = address;
  slotsMask = slotsCount - 1;
}

export function setTexts(empty: usize, metricName: usize, trace: usize, span: usize): void {
  emptyText = empty;
  metricNameText = metricName;
  traceText = trace;
  spanText = span;
  // No body comes after these marks.
  store<u64>(empty, u64.MAX_VALUE);
  store<u32>(empty, 0, 8);
  store<u64>(metricName, u64.MAX_VALUE);
  store<u32>(metricName, 1, 8);
}

/** The slot that has the key, or else the free one for it. */
function slotOf(key: usize): usize {
  let index = <usize>load<u32>(key, 12);
  let slot: usize;
  do slot = tableAt + ((index++ & slotsMask) << 4);
  while (load<u32>(slot, 12) != 0 && (load<u64>(slot) != load<u64>(key) || load<u32>(slot, 8) != load<u32>(key, 8)));
  return slot;
}

/** 0 if there is none. */
export function recordOf(key: usize): usize {
  return load<u32>(slotOf(key), 12);
}

export function addRecord(key: usize, record: usize): void {
  const slot = slotOf(key);
  v128.store(slot, i32x4.replace_lane(v128.load(key), 3, <i32>record));
}

export function deltaNumberOf(record: usize): f64 {
  return load<f64>(record);
}
export function textsCountOf(record: usize): u32 {
  return load<u32>(record, 8);
}
export function labelBytesOf(record: usize): u32 {
  return load<u32>(record, 12);
}
export function symbolBytesOf(record: usize): u32 {
  return load<u32>(record, 16);
}
export function detailOf(record: usize): u32 {
  return load<u32>(record, 20);
}
export function textOf(record: usize, index: u32): usize {
  return load<u32>(record + (<usize>index << 2), 24);
}

export function lengthOf(text: usize): u32 {
  return load<u32>(text, 16);
}
export function bytesOf(text: usize): usize {
  return text + 20;
}

export function isText(text: usize, start: usize, end: usize): bool {
  return lengthOf(text) == <u32>(end - start) && compareBytes(bytesOf(text), lengthOf(text), start, lengthOf(text)) == 0;
}

/** The order of the translator's `isBefore`. Equal texts have one address. */
export function areLabelsBefore(labels: usize, others: usize): bool {
  for (let i: u32 = 0; i < textsCountOf(others); i++) {
    if (i == textsCountOf(labels)) return true;
    const own = textOf(labels, i);
    const other = textOf(others, i);
    if (own != other) return compareBytes(bytesOf(own), lengthOf(own), bytesOf(other), lengthOf(other)) < 0;
  }
  return false;
}
