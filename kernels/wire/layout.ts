// The memory map of the wire kernel, and its limits. The fixed part comes first. `initializeLayout` then places the buffers, large enough
// for the longest allowed request. The raw-hash cache comes last, because it grows. Memory that no request touches takes no physical
// memory, so generous limits cost nothing.
import { rawHashKeyBytes } from '../common/raw-hash.ts';

// Header, read by src/wasm/wire.ts: words of 32 bits.
export const headerRowsCount: usize = 1024;
export const headerSamplesCount: usize = 1028;
export const headerNewSeriesCount: usize = 1032;
export const headerMetadataCount: usize = 1036;
export const headerErrorOffset: usize = 1040;
export const headerDecompressedBytes: usize = 1044;
const headerBodyAddress: usize = 1048;
const headerHashKeyAddress: usize = 1052;
const headerHashKeyBytes: usize = 1056;
const headerReferencesAddress: usize = 1060;
const headerSamplesEndAddress: usize = 1064;
const headerPartitionsAddress: usize = 1068;
const headerTimestampsAddress: usize = 1072;
const headerValuesAddress: usize = 1076;
const headerNewSeriesAddress: usize = 1080;
const headerMetadataAddress: usize = 1084;
const headerRejectionsAddress: usize = 1088;
export const headerCacheEntriesCount: usize = 1092;
export const headerCacheBytes: usize = 1096;
export const headerHistogramsCount: usize = 1100;
export const headerExemplarsCount: usize = 1104;
const headerHistogramsAddress: usize = 1108;
export const headerSymbolsCount: usize = 1112;
const headerSymbolsAddress: usize = 1116;
export const headerStartsCount: usize = 1120;
const headerStartsAddress: usize = 1124;
const headerExemplarsAddress: usize = 1128;
const headerConvertedAddress: usize = 1132;
export const headerConvertedBytes: usize = 1136;
export const headerEnd: usize = 1140;

/** One record of 32 bytes for each reason in rejections.ts. */
export const rejectionsAddress: usize = 2048;
/** 32 bytes of ones, then 32 of zeros. Loading at offset 32 − n gives a mask for the first n bytes. */
export const maskTableAddress: usize = 2560;
/** The name of the request's tenant, 64 bytes at most; src/wasm/wire.ts writes it. Then its salt, and the name of its label (tenant.ts). */
export const tenantAddress: usize = 3072;
export const tenantSaltAddress: usize = 3136;
export const tenantLabelAddress: usize = 3152;
/** Independent keys of the raw hash (../common/raw-hash.ts): one for label bytes and symbols, one for references to symbols. */
export const hashKeyAddress: usize = 4096;
export const referencesKeyAddress: usize = hashKeyAddress + rawHashKeyBytes;
/** Two words, the SipHash key for longer symbols (symbols.ts). */
export const longSymbolKeyAddress: usize = referencesKeyAddress + rawHashKeyBytes;
const hashKeyBytes: u32 = 2 * rawHashKeyBytes + 16;
/** The labels of the present series, 16 bytes each, and as much memory again to sort them (series-labels.ts). */
export const labelTableAddress: usize = 16384;
export const labelSortAddress: usize = 24576;
/** Four tables of 1 KiB (crc32.ts). */
export const crcTablesAddress: usize = 40960;
/** Page addresses of the raw-hash cache (cache.ts). */
export const directoryAddress: usize = 65536;
/** A cache of 2 GiB has fewer than 2^19 pages, and some of them are split earlier than others. */
export const directoryDepthMax: u32 = 20;
/** One word for each metadata that was handed out recently (metadata.ts). */
export const knownMetadataAddress: usize = directoryAddress + (4 << directoryDepthMax);
export const knownMetadataCount: u32 = 8192;
/** Labels of the request, as references, and their terms in a series' hash (references.ts). */
export const labelTermsAddress: usize = knownMetadataAddress + 8 * knownMetadataCount;
export const labelTermsCount: u32 = 4096;
export const labelTermsBytes: usize = 32;
const buffersAddress: usize = labelTermsAddress + <usize>labelTermsCount * labelTermsBytes;

/** Copies and loads of whole words or vectors may reach this far past the end of their data. */
const slackBytes: u64 = 64;

// Columns have room for what the longest allowed request can contain in practice. The shortest sample takes 9 bytes, and the shortest
// series 40.
const bytesPerSampleMin: u32 = 8;
const bytesPerRowMin: u32 = 32;
const bytesPerMetadataMin: u32 = 512;
const bytesPerHistogramMin: u32 = 32;
const bytesPerSymbolMin: u32 = 16;
const bytesPerStartMin: u32 = 16;
const bytesPerExemplarMin: u32 = 16;

// Limits for the labels of a series; src/wasm/wire-rejections.ts has the same.
export const labelsCountMax: u32 = 256;
export const labelNameBytesMax: u32 = 1024;
export const labelValueBytesMax: u32 = 65536;
export const seriesLabelBytesMax: u32 = 131072;

/** A new series: row, address and length of its canonical labels, and flags, all u32; then fingerprint and raw hash, 16 bytes each. */
export const newSeriesBytes: usize = 48;
/** Flag: the raw hash may be stored in the cache. */
export const newSeriesCacheable: u32 = 1;

/** A row in the kernel's own form (columns.ts). */
export const rowBytes: usize = 32;

/**
 * A histogram: row, address and end of its message, and the length of its canonical bytes, all u32; timestamp i64; stand-in u64. Address
 * and end are 0 for a stale marker, which is among the samples. The length is 0 if it was not converted.
 */
export const histogramBytes: usize = 32;

/** A start timestamp of a sample or histogram: row u32, 4 bytes, timestamp i64, start timestamp f64. */
export const startBytes: usize = 24;

/** An exemplar: row, address and end of its message, all u32. */
export const exemplarBytes: usize = 12;

export let samplesCountMax: u32 = 0;
export let rowsCountMax: u32 = 0;
export let histogramsCountMax: u32 = 0;
export let startsCountMax: u32 = 0;
export let symbolsCountMax: u32 = 0;
/** Further exemplars are ignored, because no request may fail for them. */
export let exemplarsCountMax: u32 = 0;
/** Further metadata is ignored, because it is only informative. */
export let metadataCountMax: u32 = 0;

export let bodyAddress: usize = 0;
export let rawAddress: usize = 0;
export let rawBytesMax: u32 = 0;
export let referencesAddress: usize = 0;
export let samplesEndAddress: usize = 0;
export let partitionsAddress: usize = 0;
export let timestampsAddress: usize = 0;
export let valuesAddress: usize = 0;
export let rowsAddress: usize = 0;
export let newSeriesAddress: usize = 0;
export let metadataAddress: usize = 0;
export let histogramsAddress: usize = 0;
export let startsAddress: usize = 0;
export let exemplarsAddress: usize = 0;
/** For each symbol, its address and length (u32, see symbols.ts), and 16 bytes of hash. */
export let symbolsAddress: usize = 0;
export let symbolHashesAddress: usize = 0;
/** The canonical labels of all new series, one after another. */
export let canonicalAddress: usize = 0;
/** The canonical bytes of converted histograms, one after another (histograms.ts). */
export let convertedAddress: usize = 0;
export let cacheAddress: usize = 0;

let nextAddress: u64 = 0;

/** The address wraps if memory is too small for the layout; `initializeLayout` notices that by `nextAddress`. */
function take(bytesCount: u64): usize {
  const address = nextAddress;
  nextAddress = (address + bytesCount + slackBytes + 63) & ~63;
  return <usize>address;
}

/** Places all buffers and grows the memory. Returns false if it cannot grow. */
export function initializeLayout(bodyBytesMax: u32, decompressedBytesMax: u32): bool {
  nextAddress = buffersAddress;
  rawBytesMax = decompressedBytesMax;
  samplesCountMax = decompressedBytesMax / bytesPerSampleMin;
  rowsCountMax = decompressedBytesMax / bytesPerRowMin;
  metadataCountMax = decompressedBytesMax / bytesPerMetadataMin;
  histogramsCountMax = decompressedBytesMax / bytesPerHistogramMin;
  symbolsCountMax = decompressedBytesMax / bytesPerSymbolMin;
  startsCountMax = decompressedBytesMax / bytesPerStartMin;
  exemplarsCountMax = decompressedBytesMax / bytesPerExemplarMin;
  bodyAddress = take(bodyBytesMax);
  rawAddress = take(decompressedBytesMax);
  referencesAddress = take(<u64>rowsCountMax * 4);
  samplesEndAddress = take(<u64>rowsCountMax * 4);
  partitionsAddress = take(<u64>rowsCountMax * 2);
  rowsAddress = take(<u64>rowsCountMax * rowBytes);
  newSeriesAddress = take(<u64>rowsCountMax * newSeriesBytes);
  timestampsAddress = take(<u64>samplesCountMax * 8);
  valuesAddress = take(<u64>samplesCountMax * 8);
  metadataAddress = take(<u64>metadataCountMax * 8);
  histogramsAddress = take(<u64>histogramsCountMax * histogramBytes);
  startsAddress = take(<u64>startsCountMax * startBytes);
  exemplarsAddress = take(<u64>exemplarsCountMax * exemplarBytes);
  symbolsAddress = take(<u64>symbolsCountMax * 8);
  symbolHashesAddress = take(<u64>symbolsCountMax * 16);
  // Canonical labels are never longer than the fields from which they were read. In remote write 2.0, series share their texts, and a
  // tenant adds a label; then request.ts limits the total.
  canonicalAddress = take(decompressedBytesMax);
  convertedAddress = take(decompressedBytesMax);
  cacheAddress = <usize>nextAddress;
  if (!reserveUpTo(nextAddress)) return false;
  memory.fill(maskTableAddress, 0xff, 32);
  writeHeader();
  return true;
}

/** Grows the memory, so that all addresses below `end` exist. */
export function reserveUpTo(end: u64): bool {
  const size = <u64>memory.size() << 16;
  if (end <= size) return true;
  const pagesCount = (end - size + 65535) >> 16;
  return pagesCount < 65536 && memory.grow(<i32>pagesCount) >= 0;
}

function writeHeader(): void {
  store<u32>(headerBodyAddress, bodyAddress);
  store<u32>(headerHashKeyAddress, hashKeyAddress);
  store<u32>(headerHashKeyBytes, hashKeyBytes);
  store<u32>(headerReferencesAddress, referencesAddress);
  store<u32>(headerSamplesEndAddress, samplesEndAddress);
  store<u32>(headerPartitionsAddress, partitionsAddress);
  store<u32>(headerTimestampsAddress, timestampsAddress);
  store<u32>(headerValuesAddress, valuesAddress);
  store<u32>(headerNewSeriesAddress, newSeriesAddress);
  store<u32>(headerMetadataAddress, metadataAddress);
  store<u32>(headerRejectionsAddress, rejectionsAddress);
  store<u32>(headerHistogramsAddress, histogramsAddress);
  store<u32>(headerSymbolsAddress, symbolsAddress);
  store<u32>(headerStartsAddress, startsAddress);
  store<u32>(headerExemplarsAddress, exemplarsAddress);
  store<u32>(headerConvertedAddress, convertedAddress);
}
