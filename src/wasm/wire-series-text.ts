// Formats the name of a series for an error, from a TimeSeries message that may be malformed. It contains all labels
// that can be read, cut to a length that fits into a log line.
import { ProtobufReader, wireType } from './wire-protobuf.ts';
import { readSymbolLabels, type SymbolTexts } from './wire-symbols.ts';

const labelsShownMax = 32;
const textBytesShownMax = 256;
const fieldLabels = 1;
const fieldName = 1;
const fieldValue = 2;
const metricNameLabel = '__name__';

/** `metric{label="value", …}`, as in Prometheus. `symbols`: for a message of remote write 2.0. */
export function formatSeries(message: Uint8Array, symbols?: SymbolTexts): string {
  let metric = '';
  const shown: string[] = [];
  let labelsCount = 0;
  for (const [name, value] of symbols ? readSymbolLabels(message, symbols) : readLabels(message)) {
    if (name === metricNameLabel && metric === '') {
      metric = shorten(value);
    } else if (labelsCount++ < labelsShownMax) {
      const text = shorten(name);
      shown.push(`${/^[a-zA-Z_]\w*$/.test(text) ? text : JSON.stringify(text)}=${JSON.stringify(shorten(value))}`);
    }
  }
  if (labelsCount > labelsShownMax) shown.push('…');
  if (/^[a-zA-Z_:][\w:]*$/.test(metric)) return shown.length > 0 ? `${metric}{${shown.join(', ')}}` : metric;
  if (metric !== '') shown.unshift(JSON.stringify(metric));
  return `{${shown.join(', ')}}`;
}

/** The labels in the first field of a remote write 1.0 message, as far as they can be read. */
export function* readLabels(message: Uint8Array): Generator<[name: string, value: string]> {
  const reader = new ProtobufReader(message);
  while (reader.next()) {
    if (reader.field === fieldLabels && reader.wireType === wireType.bytes) yield readLabel(reader.bytes());
  }
}

function readLabel(message: Uint8Array): [name: string, value: string] {
  const reader = new ProtobufReader(message);
  let name = '';
  let value = '';
  while (reader.next()) {
    if (reader.wireType !== wireType.bytes) continue;
    if (reader.field === fieldName) name = reader.text();
    else if (reader.field === fieldValue) value = reader.text();
  }
  return [name, value];
}

function shorten(text: string): string {
  return text.length > textBytesShownMax ? `${text.slice(0, textBytesShownMax)}…` : text;
}
