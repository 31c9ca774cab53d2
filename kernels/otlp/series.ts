// Writes the series of the present point, with the labels and the shape that the kernel has been taught for it.
import { exemplarsCount, writeExemplars } from './exemplars.ts';
import { close, describerOf, setDescriber, symbolsEnd, writeDouble, writeInteger, writeReference } from './fields.ts';
import { growthMax, nativeAt, outputBytes, referencesAt, seriesAt, symbolsAt, valuesAt } from './layout.ts';
import { bounds, boundsCount, nativeEnd, startMs, timeMs, valuesCount } from './points.ts';
import { detailOf, emptyText, metricNameText, symbolBytesOf, textOf, textsCountOf } from './records.ts';

/** The size of a series besides the references to its labels, its native histogram and its exemplars. */
const seriesBytesMax: usize = 96;
const referenceBytesMax: usize = 5;

export let seriesEnd: usize = 0;
/** Whether this turn has written metadata. */
export let hasDescribed = false;

export function beginSeries(): void {
  seriesEnd = seriesAt;
  hasDescribed = false;
}

/** False for a histogram that has a bound of +Inf, that becomes a native one, or whose buckets replace one of its labels. */
export function suitsPoint(labels: usize, shape: usize): bool {
  return textsCountOf(shape) == 2 + 3 * valuesCount && (valuesCount == 1 || detailOf(labels) == 0);
}

export function hasRoomFor(labels: usize, shape: usize, pointBytes: usize): bool {
  const ofPoint = growthMax * pointBytes;
  const ofSeries = <usize>valuesCount * (seriesBytesMax + referenceBytesMax * textsCountOf(labels));
  const ofSymbols = <usize>symbolBytesOf(labels) + symbolBytesOf(shape);
  return seriesEnd + ofSeries + ofPoint <= seriesAt + outputBytes && symbolsEnd + ofSymbols + ofPoint <= symbolsAt + outputBytes;
}

export function writePoint(labels: usize, shape: usize): void {
  let referencesEnd = referencesAt;
  for (let i: u32 = 0; i < textsCountOf(labels); i++) referencesEnd = writeReference(referencesEnd, textOf(labels, i));
  // A point that is no histogram counts as its own last bucket.
  const firstBucket = valuesCount - 1 - boundsCount;
  for (let i: u32 = 0; i < valuesCount; i++) {
    const name = textOf(shape, 2 + 3 * i);
    const ownName = textOf(shape, 3 + 3 * i);
    let at = writeReference(writeReference(seriesEnd + 4, metricNameText), name);
    memory.copy(at, referencesAt, referencesEnd - referencesAt);
    at += referencesEnd - referencesAt;
    if (ownName != emptyText) at = writeReference(writeReference(at, ownName), textOf(shape, 4 + 3 * i));
    at = writeValue(close(seriesEnd + 2, 0x0a, at), i);
    if (exemplarsCount > 0 && i >= firstBucket) {
      const isLast = i == valuesCount - 1;
      at = writeExemplars(at, isLast ? 0 : load<f64>(bounds + (<usize>(i - firstBucket) << 3)), isLast);
    }
    if (describerOf(name) != shape) at = writeMetadata(at, name, shape);
    seriesEnd = close(seriesEnd, 0x2a, at);
  }
}

function writeValue(start: usize, index: u32): usize {
  if (nativeEnd != 0) {
    memory.copy(start, nativeAt, nativeEnd - nativeAt);
    return start + nativeEnd - nativeAt;
  }
  const at = writeInteger(writeDouble(start + 2, 0x09, load<f64>(valuesAt + (<usize>index << 3))), 0x10, timeMs);
  return close(start, 0x12, startMs != 0 ? writeInteger(at, 0x18, startMs) : at);
}

function writeMetadata(start: usize, name: usize, shape: usize): usize {
  let at = writeInteger(start + 2, 0x08, detailOf(shape));
  store<u8>(at, 0x18);
  at = writeReference(at + 1, textOf(shape, 0));
  store<u8>(at, 0x20);
  setDescriber(name, shape);
  hasDescribed = true;
  return close(start, 0x2a, writeReference(at + 1, textOf(shape, 1)));
}
