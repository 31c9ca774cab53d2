// The scrape kernel: makes remote write of a target's answer, by the layout of the answer before. It keeps nothing between answers. It
// takes known lines with plain values by itself, and stops at any other. The binding is src/wasm/scrape.ts, which describes the calls.
import {
  entryEnd, findEntry, findExpected, flagsOffset, hashOf, hasSameEntries, idOffset, isNote, isTracked, meet, newEntry, oldEnd, oldStart,
  usualCount, wasTracked,
} from './layout.ts';
import {
  afterBlanks, findInLine, findSeriesEnd, lineFeed, numberSign, position, readPlainTail, space, tailTimeMs, tailValue,
} from './lines.ts';
import { digestAddress, scratchAddress } from './memory.ts';
import { exemplarTag, flushOutput, histogramTag, writeMessage, writeSample } from './output.ts';
import { addKey, newTable } from './table.ts';

export { metBytes, openLayout, writeLayout } from './layout';
export { allocate, freeAll, keyAddress, scratchAddress, scratchBytes } from './memory';
export { flushOutput, openOutput } from './output';

const usualNan: u64 = 0x7ff8000000000001;
const staleMarker: u64 = 0x7ff0000000000002;

/** What becomes of a sample's own time. In the order of `ownTimesModes` in the binding. */
const enum OwnTimes { Ignored, Honored, Tracked, Asked }

let textStart: usize = 0;
let textEnd: usize = 0;
let isOpenMetrics = false;
let slotMs: i64 = 0;
let ownTimes = OwnTimes.Honored;
/** The ids of the series that need no stale marker now. */
let living: usize = 0;
let currentHash: u64 = 0;
let current: usize = 0;

export let lineStart: usize = 0;
export let seriesEnd: usize = 0;
export let lineEnd: usize = 0;
/** Of the lines up to the current one. */
export let commentsCount: u32 = 0;
export let otherLinesCount: u32 = 0;
export let samplesCount: u32 = 0;
export let keptCount: u32 = 0;
export let repeatsCount: u32 = 0;
export let livingSum: u64 = 0;

/** The byte at `end` must be free for a line feed. */
export function openText(start: usize, end: usize, isStrict: bool): void {
  textStart = start;
  textEnd = end;
  isOpenMetrics = isStrict;
  store<u8>(end, lineFeed);
  rewind();
}

export function rewind(): void {
  lineEnd = textStart - 1;
  commentsCount = otherLinesCount = 0;
}

export function begin(timeMs: f64, mode: OwnTimes): void {
  slotMs = <i64>timeMs;
  ownTimes = mode;
  living = newTable(usualCount());
  samplesCount = keptCount = repeatsCount = 0;
  livingSum = 0;
}

function nextLine(): bool {
  if (lineEnd + 1 >= textEnd) return false;
  lineStart = isOpenMetrics ? lineEnd + 1 : afterBlanks(lineEnd + 1);
  return true;
}

export function nextComment(): bool {
  while (nextLine()) {
    lineEnd = findInLine(lineStart, lineFeed);
    if (load<u8>(lineStart) == numberSign) {
      commentsCount++;
      return true;
    }
    otherLinesCount += <u32>(lineEnd > lineStart);
  }
  return false;
}

export function hashComments(countMax: u32): u64 {
  let hash: u64 = isOpenMetrics ? 1 : 0;
  while (commentsCount <= countMax && nextComment()) {
    store<u64>(digestAddress, hashOf(lineStart, lineEnd), 8);
    store<u64>(digestAddress, hash);
    hash = hashOf(digestAddress, digestAddress + 16);
  }
  return hash;
}

function hasPlainTail(): bool {
  return readPlainTail(seriesEnd, isOpenMetrics) && (ownTimes != OwnTimes.Asked || isNaN(tailTimeMs));
}

/** Returns false at the end of the text, or at the comment with the number `lastComment`. */
export function scan(lastComment: u32, stopsAtEach: bool): bool {
  while (nextLine()) {
    const first = load<u8>(lineStart);
    if (first == numberSign || (first == lineFeed && !isOpenMetrics)) {
      lineEnd = findInLine(lineStart, lineFeed);
      if (first == numberSign && ++commentsCount == lastComment) return false;
      continue;
    }
    // Few labels have a space. A text that has the expected hash is a whole series, so its quotes need no look.
    seriesEnd = findInLine(lineStart, space);
    let isPlain = hasPlainTail();
    current = isPlain ? findExpected(hashOf(lineStart, seriesEnd)) : 0;
    if (current == 0) {
      seriesEnd = findSeriesEnd(lineStart, textEnd);
      isPlain = hasPlainTail();
      select(lineStart, seriesEnd);
    }
    lineEnd = isPlain ? position : findInLine(seriesEnd, lineFeed);
    if (current == 0 || !isPlain || stopsAtEach) return true;
    addSample(tailValue, tailTimeMs);
  }
  return false;
}

export function select(start: usize, end: usize): void {
  currentHash = hashOf(start, end);
  current = findEntry(currentHash);
}

export function isKnown(): bool {
  return current != 0;
}

export function define(length: u32, flags: u8): void {
  current = newEntry(currentHash, length, flags);
}

/** Counts a sample of the current entry. False if it is dropped, or if its series has one at the time of the scrape already. */
function admit(hasOwnTime: bool): bool {
  const flags = load<u8>(current, flagsOffset);
  const isFirst = meet(current);
  samplesCount++;
  if (flags & isNote) return false;
  keptCount++;
  if (hasOwnTime && ownTimes == OwnTimes.Honored) return true;
  store<u8>(current, flags | isTracked, flagsOffset);
  if (addKey(living, current + idOffset)) {
    livingSum += load<u64>(current, idOffset);
    return true;
  }
  repeatsCount += <u32>(ownTimes == OwnTimes.Asked || !(isFirst || hasOwnTime));
  return hasOwnTime;
}

export function addSample(value: f64, timeMs: f64): bool {
  const hasOwnTime = !isNaN(timeMs) && ownTimes != OwnTimes.Ignored;
  if (!admit(hasOwnTime)) return false;
  writeSample(current, isNaN(value) ? usualNan : reinterpret<u64>(value), hasOwnTime ? <i64>timeMs : slotMs);
  return true;
}

export function addHistogram(length: u32, hasOwnTime: bool): bool {
  if (!admit(hasOwnTime)) return false;
  writeMessage(current, histogramTag, length);
  return true;
}

/** Notes a text for the current series. False if this answer or the one before has had it too. */
export function isNewExemplar(length: u32): bool {
  const hash = hashOf(scratchAddress, scratchAddress + length) ^ load<u64>(current, idOffset);
  const known = findEntry(hash);
  meet(known != 0 ? known : newEntry(hash, 0, isNote));
  return known == 0;
}

export function addExemplar(length: u32): void {
  writeMessage(current, exemplarTag, length);
}

/** Returns whether the next layout equals the old one. */
export function finish(marksMissing: bool, keepsMissing: bool): bool {
  let isSame = true;
  for (let entry = oldStart; entry < oldEnd; entry = entryEnd(entry)) {
    const tracking = load<u8>(entry, flagsOffset) & (wasTracked | isTracked);
    if (tracking == wasTracked || tracking == isTracked) isSame = false;
    if (marksMissing && tracking == wasTracked && addKey(living, entry + idOffset)) writeSample(entry, staleMarker, slotMs);
    if (keepsMissing) meet(entry);
  }
  flushOutput();
  return isSame && hasSameEntries();
}
