// Turns a decompressed request into rows with references, in three steps:
//   version-1.ts, version-2.ts   read every field into rows (position and hash of a series' labels) and columns (columns.ts)
//   resolveRows                  finds references in the raw-hash cache, in a separate loop, so that cache misses overlap
//   registerRows                 checks the labels of unknown rows; makes canonical form and fingerprint (series-labels.ts)
// The first attempt is fast, and assumes the form that senders usually write. If the request has another form, it is read again carefully.
import { foundPartition, insert, lookUp, touch } from './cache.ts';
import {
  beginHistograms, clearColumns, corrupt, histogramsOf, publishColumns, rowHash, rowLabels, rowLabelsEnd, rowMessage, rowMessageEnd,
  rowsCount, samplesEndOf, setBounds,
} from './columns.ts';
import { noteEntry } from './handover.ts';
import {
  headerNewSeriesCount, newSeriesAddress, newSeriesBytes, newSeriesCacheable, partitionsAddress, rawAddress, rawBytesMax,
  referencesAddress, rowBytes, rowsAddress,
} from './layout.ts';
import { clearRejections } from './rejections.ts';
import {
  beginCanonical, beginLabels, canonicalBytes, canonicalStart, finishLabels, labelsBytes, tenantLabelBytes,
} from './series-labels.ts';
import { statusGuessedWrong, statusLabelsTooLong, statusOk } from './status.ts';
import { tenantBytes } from './tenant.ts';
import { readLabels, walkRequest } from './version-1.ts';
import { readReferences, walkSymbolizedRequest } from './version-2.ts';

/** Special references without a series; src/wasm/wire.ts has the same. */
const unknownReference: u32 = 0xffffffff;
const rejectedReference: u32 = 0xfffffffe;

let newSeriesCount: u32 = 0;
let isSymbolized: bool = false;
/** Length of the labels of all new series, written in full. */
let newLabelsBytes: u64 = 0;

/**
 * Reads the request at rawAddress, in remote write 1.0 or 2.0. Refuses samples before `minMs` or after `maxMs`. Fills the header and the
 * columns.
 */
export function readRequest(rawBytes: u32, version: u32, minMs: i64, maxMs: i64): i32 {
  isSymbolized = version == 2;
  setBounds(minMs, maxMs);
  let status = readOnce(rawAddress + rawBytes, true);
  if (status == statusGuessedWrong) status = readOnce(rawAddress + rawBytes, false);
  if (status != statusOk) {
    clearColumns();
    newSeriesCount = 0;
  }
  publishColumns();
  store<u32>(headerNewSeriesCount, newSeriesCount);
  return status;
}

/** Stores the reference of a new series, in its row and in the cache. */
export function setNewSeriesReference(index: u32, reference: u32): void {
  const record = newSeriesAddress + <usize>index * newSeriesBytes;
  const row: usize = load<u32>(record);
  if (index % touchedRowsMax == 0) store<u32>(referencesAddress + (row << 2), touchNewSeries(index));
  store<u32>(referencesAddress + (row << 2), reference);
  if ((load<u32>(record, 12) & newSeriesCacheable) == 0) return;
  const partition = load<u16>(partitionsAddress + (row << 1));
  insert(load<u64>(record, 32), load<u64>(record, 40), reference, partition);
  noteEntry(load<u64>(record, 32), load<u64>(record, 40), reference, partition);
}

/** Like `touch`, for the next new series. Their buckets have left the processor's caches since they were looked up. */
function touchNewSeries(first: u32): u32 {
  const end = min(first + touchedRowsMax, load<u32>(headerNewSeriesCount));
  let bits: u32 = 0;
  for (let i = first; i < end; i++) bits |= touch(load<u64>(newSeriesAddress + <usize>i * newSeriesBytes, 40));
  return bits;
}

function readOnce(rawEnd: usize, isGuessing: bool): i32 {
  clearColumns();
  clearRejections();
  newSeriesCount = 0;
  const status = isSymbolized ? walkSymbolizedRequest(rawEnd, isGuessing) : walkRequest(rawEnd, isGuessing);
  if (status != statusOk) return status;
  resolveRows();
  return registerRows(isGuessing);
}

/** The buckets of this many rows fit into the processor's first cache. */
const touchedRowsMax: u32 = 64;

function resolveRows(): void {
  for (let first: u32 = 0; first < rowsCount; first += touchedRowsMax) resolveSome(first, min(first + touchedRowsMax, rowsCount));
}

function resolveSome(first: u32, end: u32): void {
  for (let i = first; i < end; i++) {
    store<u32>(referencesAddress + (<usize>i << 2), touch(load<u64>(rowsAddress + <usize>i * rowBytes, rowHash + 8)));
  }
  for (let i = first; i < end; i++) {
    const row = rowsAddress + <usize>i * rowBytes;
    let reference = unknownReference;
    if (load<u32>(row, rowLabelsEnd) != 0) reference = lookUp(load<u64>(row, rowHash), load<u64>(row, rowHash + 8));
    store<u32>(referencesAddress + (<usize>i << 2), reference);
    store<u16>(partitionsAddress + (<usize>i << 1), foundPartition);
  }
}

function registerRows(isGuessing: bool): i32 {
  beginCanonical();
  beginHistograms();
  newLabelsBytes = 0;
  for (let i: u32 = 0; i < rowsCount; i++) {
    if (load<u32>(referencesAddress + (<usize>i << 2)) != unknownReference) continue;
    const status = registerRow(i, isGuessing);
    if (status != statusOk) return status;
  }
  return statusOk;
}

function registerRow(index: u32, isGuessing: bool): i32 {
  const row = rowsAddress + <usize>index * rowBytes;
  const message: usize = load<u32>(row, rowMessage);
  const messageEnd: usize = load<u32>(row, rowMessageEnd);
  const isHashed = load<u32>(row, rowLabelsEnd) != 0;
  const labels: usize = isHashed ? <usize>load<u32>(row, rowLabels) : message;
  const labelsEnd: usize = isHashed ? <usize>load<u32>(row, rowLabelsEnd) : messageEnd;
  const record = newSeriesAddress + <usize>newSeriesCount * newSeriesBytes;
  beginLabels();
  const isWellFormed = isSymbolized ? readReferences(labels, labelsEnd, isHashed) : readLabels(labels, labelsEnd, isHashed);
  if (!isWellFormed) return isGuessing ? statusGuessedWrong : corrupt(message);
  // Series of 2.0 share their texts. So the labels of a short request could be very long when written in full, and take as long to process.
  newLabelsBytes += labelsBytes + tenantLabelBytes();
  if ((isSymbolized || tenantBytes > 0) && newLabelsBytes > rawBytesMax) return statusLabelsTooLong;
  const samplesCount = samplesEndOf(index) - (index == 0 ? 0 : samplesEndOf(index - 1)) + histogramsOf(index);
  finishLabels(message, messageEnd, samplesCount, record + 16);
  if (canonicalBytes == 0) {
    store<u32>(referencesAddress + (<usize>index << 2), rejectedReference);
    return statusOk;
  }
  store<u32>(record, index);
  store<u32>(record, canonicalStart, 4);
  store<u32>(record, canonicalBytes, 8);
  store<u32>(record, isHashed ? newSeriesCacheable : 0, 12);
  store<u64>(record, load<u64>(row, rowHash), 32);
  store<u64>(record, load<u64>(row, rowHash + 8), 40);
  store<u16>(partitionsAddress + (<usize>index << 1), load<u16>(record, 16));
  newSeriesCount++;
  return statusOk;
}
