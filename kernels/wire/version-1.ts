// Reads a decompressed WriteRequest of remote write 1.0 (prometheus/prompb/remote.proto) into columns, without copying it first.
//
// The fast path guesses. Nearly every series ends with samples of the usual shapes. So the fast path takes everything at the end of the
// message that looks like such samples, and treats the bytes before them as labels, without reading them.
//
// - If the raw hash of these bytes is in the cache, the same bytes were once found to be label fields and nothing else. So the samples
//   begin where a field begins, and are what they look like.
// - Otherwise, the labels are read when the row is registered. If the bytes turn out to be anything else, the whole request is read again
//   without guessing.
//
// A wrong guess therefore never leaves `readRequest`, whatever the bytes are.
import { isUtf8 } from '../common/utf8.ts';
import {
  addExemplar, addMetadata, addRow, beginSeries, corrupt, endSeries, rowsCount, takeUsualSamples, usualSampleBefore, walkHistogram,
  walkSample,
} from './columns.ts';
import { hashKeyAddress, rawAddress, rowsCountMax } from './layout.ts';
import { fieldContent, fieldNumber, fieldWireType, readField, wireBytes } from '../common/protobuf.ts';
import { hashedBytesMax, hashRaw } from '../common/raw-hash.ts';
import { addLabel } from './series-labels.ts';
import { statusOk } from './status.ts';

const fieldTimeseries: u32 = 1;
const fieldMetadata: u32 = 3;

export function walkRequest(rawEnd: usize, isGuessing: bool): i32 {
  let at = rawAddress;
  while (at < rawEnd) {
    const end = readField(at, rawEnd);
    if (end == 0) return corrupt(at);
    if (fieldNumber == fieldTimeseries) {
      if (fieldWireType != wireBytes) return corrupt(at);
      const message = fieldContent;
      if (!isGuessing || !guessSeries(message, end)) {
        const status = walkSeries(message, end);
        if (status != statusOk) return status;
      }
    } else if (fieldNumber == fieldMetadata && fieldWireType == wireBytes) {
      addMetadata(fieldContent, end);
    }
    at = end;
  }
  return statusOk;
}

/** The fast path. Returns false and adds nothing if the series does not look as expected. */
function guessSeries(message: usize, end: usize): bool {
  let labelsEnd = end;
  while (true) {
    const bytesCount = usualSampleBefore(message, labelsEnd);
    if (bytesCount == 0) break;
    labelsEnd -= bytesCount;
  }
  const labelsBytes = labelsEnd - message;
  if (labelsEnd == end || labelsBytes == 0 || labelsBytes > <usize>hashedBytesMax) return false;
  if (rowsCount == rowsCountMax || !takeUsualSamples(labelsEnd, end)) return false;
  hashRaw(message, <u32>labelsBytes, hashKeyAddress);
  addRow(message, end, message, labelsEnd);
  return true;
}

const fieldLabels: u32 = 1;
const fieldSamples: u32 = 2;
const fieldExemplars: u32 = 3;
const fieldHistograms: u32 = 4;

/** The careful path accepts fields in any order, and skips unknown ones. */
function walkSeries(message: usize, end: usize): i32 {
  let labels: usize = 0;
  let labelsEnd: usize = 0;
  let labelsInOnePiece = true;
  beginSeries();
  for (let at = message; at < end; ) {
    const next = readField(at, end);
    if (next == 0) return corrupt(at);
    if (fieldNumber == fieldLabels || fieldNumber == fieldSamples || fieldNumber == fieldHistograms) {
      if (fieldWireType != wireBytes) return corrupt(at);
      if (fieldNumber == fieldLabels) {
        if (labelsEnd == 0) labels = at;
        else if (labelsEnd != at) labelsInOnePiece = false;
        labelsEnd = next;
      } else {
        const status = fieldNumber == fieldSamples ? walkSample(fieldContent, next) : walkHistogram(fieldContent, next);
        if (status != statusOk) return status;
      }
    } else if (fieldNumber == fieldExemplars && fieldWireType == wireBytes) {
      addExemplar(fieldContent, next);
    }
    at = next;
  }
  const isHashed = labelsInOnePiece && labelsEnd - labels <= <usize>hashedBytesMax;
  if (isHashed) hashRaw(labels, <u32>(labelsEnd - labels), hashKeyAddress);
  return endSeries(message, end, labels, isHashed ? labelsEnd : 0);
}

/**
 * Reads the labels among the fields in [start, end). Returns false if they are malformed. With `labelsOnly`, other fields count as
 * malformed too.
 */
export function readLabels(start: usize, end: usize, labelsOnly: bool): bool {
  for (let at = start; at < end; ) {
    const next = readField(at, end);
    if (next == 0) return false;
    if (fieldNumber == fieldLabels && fieldWireType == wireBytes) {
      if (!readLabel(fieldContent, next)) return false;
    } else if (labelsOnly) {
      return false;
    }
    at = next;
  }
  return true;
}

function readLabel(message: usize, end: usize): bool {
  let name: usize = 0;
  let nameBytes: u32 = 0;
  let value: usize = 0;
  let valueBytes: u32 = 0;
  for (let at = message; at < end; ) {
    const next = readField(at, end);
    if (next == 0) return false;
    if (fieldNumber == 1 || fieldNumber == 2) {
      if (fieldWireType != wireBytes) return false;
      if (fieldNumber == 1) {
        name = fieldContent;
        nameBytes = <u32>(next - fieldContent);
      } else {
        value = fieldContent;
        valueBytes = <u32>(next - fieldContent);
      }
    }
    at = next;
  }
  addLabel(name, nameBytes, isUtf8(name, nameBytes), value, valueBytes, isUtf8(value, valueBytes));
  return true;
}
