// Metadata of remote write 2.0. It may come with every series of every request, but this hands out the metadata of each metric only once a
// minute. That is as often as senders of 1.0 send it. Repeated metadata only costs a lookup in a small table.
import { addMetadata, latestMs } from './columns.ts';
import { knownMetadataAddress, knownMetadataCount } from './layout.ts';
import { fieldContent, fieldNumber, fieldWireType, readField, readVarint, varintEnd, wireVarint } from '../common/protobuf.ts';
import { metricNameSymbol, noSymbol, symbolHashAt, symbolsCount } from './symbols.ts';
import { saltLow } from './tenant.ts';

const minuteMs: i64 = 60000;

const fieldType: u32 = 1;
const fieldHelp: u32 = 3;
const fieldUnit: u32 = 4;

let minute: i64 = 0;

/** Call before each request. `isAnew` is true if the same request is read again, and all its metadata must be handed out again. */
export function beginMetadata(isAnew: bool): void {
  const now = latestMs / minuteMs;
  if (now == minute && !isAnew) return;
  minute = now;
  memory.fill(knownMetadataAddress, 0, 8 * knownMetadataCount);
}

/**
 * Hands out the message [message, messageEnd) of a series, unless its metadata is known. The other parameters are the series' packed
 * references and its metadata.
 */
export function noteMetadata(
  message: usize,
  messageEnd: usize,
  references: usize,
  referencesEnd: usize,
  metadata: usize,
  metadataEnd: usize,
): void {
  let type: u64 = 0;
  let help: u64 = 0;
  let unit: u64 = 0;
  for (let at = metadata; at < metadataEnd; ) {
    const next = readField(at, metadataEnd);
    if (next == 0) return;
    if (fieldWireType == wireVarint) {
      const value = readVarint(fieldContent, metadataEnd);
      if (fieldNumber == fieldType) type = value;
      else if (fieldNumber == fieldHelp) help = value;
      else if (fieldNumber == fieldUnit) unit = value;
    }
    at = next;
  }
  if ((type | help | unit) == 0 || help >= symbolsCount || unit >= symbolsCount) return;
  const metric = findMetricName(references, referencesEnd);
  if (metric >= symbolsCount) return;
  // If two hashes happen to be equal, the metadata of one metric is handed out a minute later.
  const hash = mix(metric) + 3 * mix(<u32>help) + 5 * mix(<u32>unit) + 7 * type + saltLow;
  const known = knownMetadataAddress + <usize>((<u32>(hash >> 32) & (knownMetadataCount - 1)) << 3);
  if (load<u64>(known) == hash) return;
  store<u64>(known, hash);
  addMetadata(message, messageEnd);
}

/** Combines both halves of a symbol's hash into one word. */
function mix(symbol: u32): u64 {
  const hash = symbolHashAt(symbol);
  const sum = load<u64>(hash) * 0x9e3779b97f4a7c15 + load<u64>(hash, 8);
  return (sum ^ (sum >> 32)) * 0xd6e8feb86659fd93;
}

/** The symbol with the value of the metric name, or noSymbol. */
function findMetricName(references: usize, referencesEnd: usize): u32 {
  for (let at = references; at < referencesEnd; ) {
    const name = readVarint(at, referencesEnd);
    if (varintEnd == 0) return noSymbol;
    const value = readVarint(varintEnd, referencesEnd);
    if (varintEnd == 0) return noSymbol;
    if (name == <u64>metricNameSymbol) return <u32>min<u64>(value, noSymbol);
    at = varintEnd;
  }
  return noSymbol;
}
