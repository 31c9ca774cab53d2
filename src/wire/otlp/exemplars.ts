// Reads exemplars of OTLP and gives them the same labels as Prometheus. kernels/otlp/exemplars.ts does that for most known series.
import { type Attribute, readAttributes } from './attributes.ts';
import type { FieldReader } from '../field-reader.ts';

export interface OtlpExemplar {
  /** The names of attributes are not translated. */
  readonly labels: readonly Attribute[];
  readonly value: number;
  readonly timeMs: number;
}

/** Limit for names and values together. If all labels exceed it, only those of the trace are kept. */
export const labelCharactersMax = 128;
export const traceLabel = 'trace_id';
export const spanLabel = 'span_id';

/** Undefined if the exemplar has no value. */
export function readExemplar(reader: FieldReader): OtlpExemplar | undefined {
  let attributes: FieldReader | undefined;
  let value: number | undefined;
  let timeMs = 0;
  let traceId = '';
  let spanId = '';
  while (reader.next()) {
    if (reader.field === 7) attributes = reader.span(attributes);
    else if (reader.field === 2) timeMs = reader.milliseconds();
    else if (reader.field === 3) value = reader.double();
    else if (reader.field === 6) value = reader.signedFixed64();
    else if (reader.field === 4) spanId = idOf(reader.bytes());
    else if (reader.field === 5) traceId = idOf(reader.bytes());
    else reader.skip();
  }
  if (value === undefined) return undefined;
  const ofTrace = [
    { key: traceLabel, value: traceId },
    { key: spanLabel, value: spanId },
  ].filter((label) => label.value !== '');
  const others = (attributes ? readAttributes(attributes) : []).filter(
    ({ key }) => !ofTrace.some((label) => label.key === key),
  );
  const labels = [...ofTrace, ...others];
  const charactersCount = labels.reduce((sum, label) => sum + [...label.key].length + [...label.value].length, 0);
  return { labels: charactersCount > labelCharactersMax ? ofTrace : labels, value, timeMs };
}

/** Hexadecimal. An id of zeros means that there is none, and gives an empty string. */
function idOf(bytes: Uint8Array): string {
  return bytes.some((byte) => byte !== 0) ? Buffer.from(bytes).toString('hex') : '';
}
