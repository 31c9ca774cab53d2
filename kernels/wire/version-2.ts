// Reads a decompressed Request of remote write 2.0 (prometheus/prompb/io/prometheus/write/v2/types.proto) into columns, without copying it
// first.
//
// Symbols may be anywhere in a request, but senders write them first. The first attempt relies on that, and ends if a symbol follows a
// series.
import {
  addExemplar, addRow, beginSeries, corrupt, endSeries, rowsCount, takeUsualSamples, usualSampleAt, walkHistogram, walkSample,
} from './columns.ts';
import { rawAddress, rowsCountMax } from './layout.ts';
import { beginMetadata, noteMetadata } from './metadata.ts';
import {
  fieldContent, fieldNumber, fieldWireType, readField, readVarint, varintEnd, wireBytes, wireVarint,
} from '../common/protobuf.ts';
import { forgetLabelTerms, hashReferences } from './references.ts';
import { labelReferenceInvalid } from './rejections.ts';
import { addLabel, refuse } from './series-labels.ts';
import { statusGuessedWrong, statusOk, statusSamplesTooMany } from './status.ts';
import { addSymbol, clearSymbols, isSymbolUtf8, symbolBytes, symbolsCount, symbolText } from './symbols.ts';

const fieldSymbols: u32 = 4;
const fieldTimeseries: u32 = 5;

export function walkSymbolizedRequest(rawEnd: usize, areSymbolsFirst: bool): i32 {
  clearSymbols();
  forgetLabelTerms();
  beginMetadata(!areSymbolsFirst);
  let at = rawAddress;
  while (at < rawEnd) {
    // Nearly all symbols are shorter than 128 bytes.
    const shortEnd = at + 2 + load<u8>(at, 1);
    if ((load<u16>(at) & 0x80ff) == symbolsTag && shortEnd <= rawEnd) {
      if (!addSymbol(at + 2, shortEnd)) return statusSamplesTooMany;
      at = shortEnd;
      continue;
    }
    const end = readField(at, rawEnd);
    if (end == 0) return corrupt(at);
    if (fieldNumber == fieldTimeseries && areSymbolsFirst) break;
    if (fieldNumber == fieldSymbols) {
      if (fieldWireType != wireBytes) return corrupt(at);
      if (!addSymbol(fieldContent, end)) return statusSamplesTooMany;
    }
    at = end;
  }
  return walkTimeseries(areSymbolsFirst ? at : rawAddress, rawEnd, areSymbolsFirst);
}

function walkTimeseries(start: usize, rawEnd: usize, areSymbolsFirst: bool): i32 {
  for (let at = start; at < rawEnd; ) {
    const shortEnd = at + 2 + load<u8>(at, 1);
    if ((load<u16>(at) & 0x80ff) == timeseriesTag && shortEnd <= rawEnd && takeUsualSeries(at + 2, shortEnd)) {
      at = shortEnd;
      continue;
    }
    const end = readField(at, rawEnd);
    if (end == 0) return corrupt(at);
    if (fieldNumber == fieldTimeseries) {
      if (fieldWireType != wireBytes) return corrupt(at);
      const message = fieldContent;
      if (!takeUsualSeries(message, end)) {
        const status = walkSeries(message, end);
        if (status != statusOk) return status;
      }
    } else if (fieldNumber == fieldSymbols && areSymbolsFirst) {
      return statusGuessedWrong;
    }
    at = end;
  }
  return statusOk;
}

const symbolsTag: u32 = 0x22;
const timeseriesTag: u32 = 0x2a;
const referencesTag: u32 = 0x0a;
const metadataTag: u32 = 0x2a;

/**
 * The fast path for the form that Prometheus writes: packed references, usual samples, short metadata. Unlike in 1.0, it does not guess.
 * Returns false and adds nothing for any other series.
 */
function takeUsualSeries(message: usize, end: usize): bool {
  let references = message + 2;
  let referencesBytes: usize = load<u8>(message, 1);
  if (referencesBytes >= 128) {
    const high: usize = load<u8>(message, 2);
    if (high >= 128) return false;
    referencesBytes = (referencesBytes & 127) | (high << 7);
    references++;
  }
  const referencesEnd = references + referencesBytes;
  if (load<u8>(message) != referencesTag || referencesEnd >= end) return false;
  let samplesEnd = referencesEnd;
  while (true) {
    const bytesCount = usualSampleAt(samplesEnd, end);
    if (bytesCount == 0) break;
    samplesEnd += bytesCount;
  }
  const metadata = samplesEnd + 2;
  if (samplesEnd == referencesEnd) return false;
  if (samplesEnd != end) {
    const metadataBytes: usize = load<u8>(samplesEnd, 1);
    if (load<u8>(samplesEnd) != metadataTag || metadataBytes >= 128 || metadata + metadataBytes != end) return false;
  }
  if (rowsCount == rowsCountMax || !takeUsualSamples(referencesEnd, samplesEnd)) return false;
  if (metadata < end) noteMetadata(message, end, references, referencesEnd, metadata, end);
  addRow(message, end, references, hashReferences(references, referencesEnd) ? referencesEnd : 0);
  return true;
}

const fieldReferences: u32 = 1;
const fieldSamples: u32 = 2;
const fieldHistograms: u32 = 3;
const fieldExemplars: u32 = 4;
const fieldMetadata: u32 = 5;

/** The careful path accepts fields in any order, and skips unknown ones. */
function walkSeries(message: usize, end: usize): i32 {
  let references: usize = 0;
  let referencesEnd: usize = 0;
  let areInOnePiece = true;
  let metadata: usize = 0;
  let metadataEnd: usize = 0;
  beginSeries();
  for (let at = message; at < end; ) {
    const next = readField(at, end);
    if (next == 0) return corrupt(at);
    if (fieldNumber == fieldReferences) {
      if (fieldWireType != wireBytes && fieldWireType != wireVarint) return corrupt(at);
      if (referencesEnd != 0 || fieldWireType == wireVarint) areInOnePiece = false;
      references = fieldContent;
      referencesEnd = next;
    } else if (fieldNumber == fieldSamples || fieldNumber == fieldHistograms || fieldNumber == fieldExemplars) {
      if (fieldWireType != wireBytes) return corrupt(at);
      let status = statusOk;
      if (fieldNumber == fieldSamples) status = walkSample(fieldContent, next);
      else if (fieldNumber == fieldHistograms) status = walkHistogram(fieldContent, next);
      else addExemplar(fieldContent, next);
      if (status != statusOk) return status;
    } else if (fieldNumber == fieldMetadata && fieldWireType == wireBytes) {
      metadata = fieldContent;
      metadataEnd = next;
    }
    at = next;
  }
  if (areInOnePiece) noteMetadata(message, end, references, referencesEnd, metadata, metadataEnd);
  const isHashed = areInOnePiece && hashReferences(references, referencesEnd);
  return endSeries(message, end, references, isHashed ? referencesEnd : 0);
}

// The name of a label, until the reference to its value is read.
const noName: u32 = 0xffffffff;
let pendingName: u32 = noName;

/**
 * Adds the labels of a series. With `referencesOnly`, [start, end) contains packed references, otherwise the fields of its message. Returns
 * false if they are malformed.
 */
export function readReferences(start: usize, end: usize, referencesOnly: bool): bool {
  pendingName = noName;
  if (referencesOnly) {
    if (!readPacked(start, end)) return false;
  } else {
    for (let at = start; at < end; ) {
      const next = readField(at, end);
      if (next == 0) return false;
      // A single reference has the same form as a packed list with one element.
      if (fieldNumber == fieldReferences && !readPacked(fieldContent, next)) return false;
      at = next;
    }
  }
  if (pendingName != noName) refuse(labelReferenceInvalid, 0, 0);
  return true;
}

function readPacked(start: usize, end: usize): bool {
  for (let at = start; at < end; ) {
    const reference = readVarint(at, end);
    if (varintEnd == 0) return false;
    at = varintEnd;
    if (reference >= <u64>symbolsCount) refuse(labelReferenceInvalid, 0, 0);
    else if (pendingName == noName) pendingName = <u32>reference;
    else {
      const name = pendingName;
      const value = <u32>reference;
      pendingName = noName;
      addLabel(
        symbolText(name), symbolBytes(name), isSymbolUtf8(name),
        symbolText(value), symbolBytes(value), isSymbolUtf8(value),
      );
    }
  }
  return true;
}
