// What one instance of this kernel hands to another that has the same limits and the same key: a decoded request, as a list of the places
// in memory that make it up, and entries of the raw-hash cache. Both lists lie where the rows were, which only `decode` needs.
import { entryBytes, insertEntry, pageEntriesMax, pagesCount, writeEntry, writePageEntries } from './cache.ts';
import {
  canonicalAddress, convertedAddress, exemplarBytes, exemplarsAddress, headerCacheEntriesCount, headerConvertedBytes,
  headerDecompressedBytes, headerEnd, headerExemplarsCount, headerHistogramsCount, headerMetadataCount, headerNewSeriesCount,
  headerRowsCount, headerSamplesCount, headerStartsCount, headerSymbolsCount, histogramBytes, histogramsAddress, metadataAddress,
  newSeriesAddress, newSeriesBytes, partitionsAddress, rawAddress, referencesAddress, rejectionsAddress, rowBytes, rowsAddress,
  rowsCountMax, samplesEndAddress, startBytes, startsAddress, symbolsAddress, timestampsAddress, valuesAddress,
} from './layout.ts';
import { hasRejections, rejectionsBytes } from './rejections.ts';

/** Length of the entries that `noteEntry` has listed. */
let notedBytes: usize = 0;
let placesEnd: usize = 0;

function listBytesMax(): usize {
  return <usize>rowsCountMax * rowBytes;
}

export function listAddress(): usize {
  return rowsAddress;
}

/** Lists an entry that was added to the cache, if there is room. */
export function noteEntry(low: u64, high: u64, reference: u32, partition: u32): void {
  if (notedBytes + entryBytes > listBytesMax()) return;
  writeEntry(rowsAddress + notedBytes, low, high, reference, partition);
  notedBytes += entryBytes;
}

/** Returns the length of the noted entries, and forgets them. Call it also before the list is overwritten, or becomes invalid. */
export function takeNotedEntries(): usize {
  const bytesCount = notedBytes;
  notedBytes = 0;
  return bytesCount;
}

/** The page with which the last `listPages` would have continued; 0 if it has reached the end. */
let nextPage: u32 = 0;

/** Lists the entries of up to `count` pages of the cache, and returns the length of the list. */
export function listPages(first: u32, count: u32): usize {
  notedBytes = 0;
  const end = min(pagesCount(), first + min(count, <u32>(listBytesMax() / (pageEntriesMax * entryBytes))));
  let at = rowsAddress;
  for (let page = first; page < end; page++) at = writePageEntries(page, at);
  nextPage = end < pagesCount() ? end : 0;
  return at - rowsAddress;
}

export function pageAfterList(): u32 {
  return nextPage;
}

/** Adds the entries in the list to the cache. */
export function insertListed(bytesCount: usize): void {
  notedBytes = 0;
  for (let at = rowsAddress; at < rowsAddress + bytesCount; at += entryBytes) insertEntry(at);
}

/** Lists address and length (u32) of all that src/wasm/wire.ts reads of the last request, and returns the length of the list. */
export function listPlaces(): usize {
  notedBytes = 0;
  placesEnd = rowsAddress;
  // The header, without the two words about the cache.
  addPlace(headerRowsCount, headerCacheEntriesCount - headerRowsCount);
  addPlace(headerHistogramsCount, headerEnd - headerHistogramsCount);
  addPlace(rejectionsAddress, rejectionsBytes);
  addRecords(referencesAddress, headerRowsCount, 4);
  addRecords(samplesEndAddress, headerRowsCount, 4);
  addRecords(partitionsAddress, headerRowsCount, 2);
  addRecords(timestampsAddress, headerSamplesCount, 8);
  addRecords(valuesAddress, headerSamplesCount, 8);
  addRecords(startsAddress, headerStartsCount, startBytes);
  addRecords(convertedAddress, headerConvertedBytes, 1);
  if (addRecords(newSeriesAddress, headerNewSeriesCount, newSeriesBytes)) {
    const last = newSeriesAddress + <usize>(load<u32>(headerNewSeriesCount) - 1) * newSeriesBytes;
    addPlace(canonicalAddress, <usize>(load<u32>(last, 4) + load<u32>(last, 8)) - canonicalAddress);
  }
  // These point into the request, which is ten times as long as its columns. Most requests have none of them.
  const hasMetadata = addRecords(metadataAddress, headerMetadataCount, 8);
  const hasHistograms = addRecords(histogramsAddress, headerHistogramsCount, histogramBytes);
  const hasExemplars = addRecords(exemplarsAddress, headerExemplarsCount, exemplarBytes);
  if (hasMetadata || hasHistograms || hasExemplars || hasRejections) {
    addRecords(rawAddress, headerDecompressedBytes, 1);
    addRecords(symbolsAddress, headerSymbolsCount, 8);
  }
  return placesEnd - rowsAddress;
}

/** `countAddress`: the word of the header with their number. Returns false if there are none. */
function addRecords(address: usize, countAddress: usize, recordBytes: usize): bool {
  const count: usize = load<u32>(countAddress);
  if (count > 0) addPlace(address, count * recordBytes);
  return count > 0;
}

function addPlace(address: usize, bytesCount: usize): void {
  store<u32>(placesEnd, address);
  store<u32>(placesEnd, bytesCount, 4);
  placesEnd += 8;
}
