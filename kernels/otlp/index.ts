// The OTLP kernel: writes the points of known series as remote write 2.0. It makes no name and no label of a series, knows no setting, and
// refuses nothing. All that is done by src/wire/otlp/translate.ts, which teaches it the result. Only src/wasm/otlp.ts uses it.
//
// The two take *turns*. The kernel writes points until it meets some that it must leave. The translator writes these into the same body,
// and the kernel goes on after them. So the series come in the same order as without it.
//
// Labels are known by a keyed hash of the resource, the temporality and the raw attributes. A shape is known by one of all that the
// metric has besides its points, and of the bounds. Equal bytes give the translator equal results while its settings stay.
import { fieldContent, fieldNumber, fieldWireType, readField, wireBytes, wireVarint } from '../common/protobuf.ts';
import { sipHash128 } from '../common/siphash.ts';
import { beginSymbols, symbolsCount, symbolsEnd } from './fields.ts';
import {
  deltasAt, labelsKeyAt, leftAt, leftBytes, leftMax, metricKeyAt, reportAt, resourceAt, resourceKeyAt, scratchAt, secretAt, seriesAt,
  symbolsAt, turnSeriesMax,
} from './layout.ts';
import {
  attributes, attributesEnd, bounds, boundsCount, hasSum, kindExponential, kindGauge, kindHistogram, kindSum, kindSummary, readPoint,
  startMs, timeMs, valuesCount,
} from './points.ts';
import { areLabelsBefore, deltaNumberOf, labelBytesOf, recordOf } from './records.ts';
import { beginSeries, hasDescribed, hasRoomFor, seriesEnd, suitsPoint, writePoint } from './series.ts';

export { setCharactersMax } from './exemplars';
export { setUsualZeroThreshold } from './exponential';
export { beginBody, setDescriber } from './fields';
export {
  deltasAt, fixedEnd, recordTextsMax, reportAt, resourceAt, resourceBytesMax, secretAt, seriesAt, symbolsAt, windowAt, windowBytes,
} from './layout';
export { addRecord, setTable, setTexts } from './records';

const temporalityDelta: u32 = 1;
const temporalityCumulative: u32 = 2;

// The state of the present metric.
let kind: u32 = 0;
let temporality: u32 = 0;
/** The field of its next point, or one before that. */
let nextPoint: usize = 0;
let pointsEnd: usize = 0;
/** The points that this turn has taken of it, and then those that it leaves. */
let takenCount: u32 = 0;
let leftCount: u32 = 0;

// The state of the present turn.
let seriesRoom: u32 = 0;
let labelRoom: u32 = 0;
let pointsCount: u32 = 0;
let deltasCount: u32 = 0;
let earliestMs: f64 = 0;
let latestMs: f64 = 0;
let isWatching = false;
/** Among the taken points of the metric, the one with the lowest labels that has a start, or -1. */
let watchedIndex: i32 = -1;
let watchedLabels: usize = 0;

/** Hashes the bytes under the key at `key`. */
function derive(key: usize, start: usize, end: usize, target: usize): void {
  sipHash128(start, <u32>(end - start), load<u64>(key), load<u64>(key, 8), target);
}

function deriveByNumber(key: usize, number: u32, target: usize): void {
  store<u32>(scratchAt, number);
  derive(key, scratchAt, scratchAt + 4, target);
}

/** The text at `resourceAt` stands for the resource of the following metrics. */
export function setResource(bytesCount: usize): void {
  deriveByNumber(secretAt, 0, resourceKeyAt);
  derive(resourceKeyAt, resourceAt, resourceAt + bytesCount, resourceKeyAt);
}

/** The first three describe the body. `watches`: the translator wants to see a cumulative point, so the turn ends with its metric. */
export function beginTurn(symbols: u32, series: u32, labelBytes: u32, watches: bool): void {
  beginSymbols(symbols);
  beginSeries();
  seriesRoom = min(series, <u32>turnSeriesMax);
  labelRoom = labelBytes;
  isWatching = watches;
  watchedIndex = -1;
  pointsCount = deltasCount = takenCount = leftCount = 0;
  earliestMs = Infinity;
  latestMs = -Infinity;
}

/** Takes metrics from the fields of a ScopeMetrics. Returns the field that the translator has to look at, or `end`. */
export function takeMetrics(start: usize, end: usize): usize {
  let at = start;
  for (let next: usize = 0; at < end; at = next) {
    takenCount = 0;
    if ((next = readField(at, end)) == 0) break;
    if (fieldNumber != 2) continue;
    if (fieldWireType != wireBytes || !openMetric(fieldContent, next)) break;
    takePoints();
    if (leftCount == 0 && watchedIndex < 0) continue;
    report(leftCount, nextPoint == pointsEnd);
    return at;
  }
  report(Infinity, true);
  return at;
}

/** Goes on after the points that the last turn has left, at most to the end of their metric. */
export function resume(): void {
  takePoints();
  report(leftCount, nextPoint == pointsEnd);
}

/** The key under which the kernel wants to learn the labels (0) or the shape (1) of a point that it has left. 0 if it does not. */
export function wantedKey(index: u32, part: u32): usize {
  const left = leftAt + leftBytes * index;
  const key = left + (part << 4);
  return index < leftCount && load<u32>(left, 32) != 0 && recordOf(key) == 0 ? key : 0;
}

function report(leftOfMetric: f64, endsMetric: bool): void {
  store<f64>(reportAt, takenCount);
  store<f64>(reportAt, leftOfMetric, 8);
  store<f64>(reportAt, watchedIndex, 16);
  store<f64>(reportAt, u32(endsMetric), 24);
  store<f64>(reportAt, pointsCount, 32);
  store<f64>(reportAt, earliestMs, 40);
  store<f64>(reportAt, latestMs, 48);
  store<f64>(reportAt, deltasCount, 56);
  store<f64>(reportAt, symbolsCount, 64);
  store<f64>(reportAt, seriesRoom, 72);
  store<f64>(reportAt, labelRoom, 80);
  store<f64>(reportAt, u32(hasDescribed), 88);
  store<f64>(reportAt, <u32>(symbolsEnd - symbolsAt), 96);
  store<f64>(reportAt, <u32>(seriesEnd - seriesAt), 104);
}

/** False for summaries, and for metrics in a rare form. Fields may have any order: the collector writes the name last. */
function openMetric(start: usize, end: usize): bool {
  let dataField: usize = 0;
  for (let at = start, next: usize = 0; at < end; at = next) {
    if ((next = readField(at, end)) == 0 || fieldNumber == kindSummary) return false;
    if (fieldNumber != kindGauge && fieldNumber != kindSum && fieldNumber != kindHistogram && fieldNumber != kindExponential) continue;
    if (dataField != 0 || fieldWireType != wireBytes) return false;
    dataField = at;
    kind = fieldNumber;
    nextPoint = fieldContent;
    pointsEnd = next;
  }
  const terms = dataField == 0 ? 0 : readTerms();
  if (terms == 0) return false;
  deriveByNumber(secretAt, terms, metricKeyAt);
  derive(metricKeyAt, start, dataField, metricKeyAt);
  derive(metricKeyAt, pointsEnd, end, metricKeyAt);
  deriveByNumber(resourceKeyAt, u32(temporality == temporalityDelta), labelsKeyAt);
  return true;
}

/** Reads the fields beside the points. Returns a number that stands for them and the kind, or 0. */
function readTerms(): u32 {
  let hasPoints = false;
  let isMonotonic = false;
  temporality = 0;
  for (let at = nextPoint, next: usize = 0; at < pointsEnd; at = next) {
    if ((next = readField(at, pointsEnd)) == 0) return 0;
    if (fieldNumber == 1 && fieldWireType == wireBytes) hasPoints = true;
    else if (fieldWireType != wireVarint || next - fieldContent != 1 || kind == kindGauge) return 0;
    else if (fieldNumber == 2) temporality = load<u8>(fieldContent);
    else if (fieldNumber == 3) isMonotonic = load<u8>(fieldContent) != 0;
    else return 0;
  }
  return hasPoints ? (kind << 16) | (temporality << 8) | u32(isMonotonic) : 0;
}

/** Stops before the first point that it could take after some that it has left. */
function takePoints(): void {
  for (let next: usize = 0; nextPoint < pointsEnd && leftCount < leftMax; nextPoint = next) {
    next = readField(nextPoint, pointsEnd);
    if (fieldNumber != 1) continue;
    const keys = leftAt + leftBytes * leftCount;
    const isUsual = readPoint(fieldContent, next, kind, temporality == temporalityDelta);
    if (isUsual) writeKeys(keys);
    const labels = isUsual ? recordOf(keys) : 0;
    const shape = labels != 0 ? recordOf(keys + 16) : 0;
    const isKnown = shape != 0 && suitsPoint(labels, shape);
    if (isKnown && leftCount > 0) return;
    if (isKnown && takePoint(labels, shape, next - nextPoint)) continue;
    store<u32>(keys, u32(isUsual), 32);
    leftCount++;
  }
}

function writeKeys(keys: usize): void {
  derive(labelsKeyAt, attributes, attributesEnd, keys);
  v128.store(keys, v128.load(metricKeyAt), 16);
  if (kind != kindHistogram) return;
  deriveByNumber(metricKeyAt, u32(hasSum), keys + 16);
  derive(keys + 16, bounds, bounds + (<usize>boundsCount << 3), keys + 16);
}

/** False if the point would fill the body, which only the translator can end. */
function takePoint(labels: usize, shape: usize, pointBytes: usize): bool {
  const labelBytes = valuesCount * labelBytesOf(labels) + labelBytesOf(shape);
  if (valuesCount >= seriesRoom || labelBytes > labelRoom || !hasRoomFor(labels, shape, pointBytes)) return false;
  writePoint(labels, shape);
  seriesRoom -= valuesCount;
  labelRoom -= labelBytes;
  earliestMs = min(earliestMs, <f64>timeMs);
  latestMs = max(latestMs, <f64>timeMs);
  if (temporality == temporalityDelta) {
    store<f64>(deltasAt + (<usize>(deltasCount++) << 3), deltaNumberOf(shape) + deltaNumberOf(labels) + <f64>timeMs);
  }
  const isWatched = isWatching && temporality == temporalityCumulative && startMs != 0;
  if (isWatched && (watchedIndex < 0 || areLabelsBefore(labels, watchedLabels))) {
    watchedIndex = takenCount;
    watchedLabels = labels;
  }
  takenCount++;
  pointsCount++;
  return true;
}
