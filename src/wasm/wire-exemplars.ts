// Reads exemplars in JavaScript, because they are few; the wire kernel finds the messages. Value and timestamp have the
// same fields in both versions of remote write. Labels are messages in 1.0 and references to symbols in 2.0.
import { ProtobufReader } from './wire-protobuf.ts';
import { readLabels } from './wire-series-text.ts';
import { readSymbolLabels, type SymbolTexts } from './wire-symbols.ts';

export interface ParsedExemplar {
  readonly labels: readonly (readonly [name: string, value: string])[];
  readonly value: number;
  readonly timestampMs: number;
  /** True if the message is not a valid exemplar. The other fields then have what could be read. */
  readonly isMalformed: boolean;
}

const field = { value: 2, timestamp: 3 } as const;

/** `symbols`: for a request of 2.0. */
export function parseExemplar(message: Uint8Array, symbols?: SymbolTexts): ParsedExemplar {
  const reader = new ProtobufReader(message);
  let value = 0;
  let timestampMs = 0;
  while (reader.next()) {
    if (reader.field === field.value) value = reader.double();
    else if (reader.field === field.timestamp) timestampMs = reader.varint();
  }
  const labels = [...(symbols ? readSymbolLabels(message, symbols) : readLabels(message))];
  return { labels, value, timestampMs, isMalformed: reader.failed };
}
