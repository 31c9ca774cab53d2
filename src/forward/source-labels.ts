// Reads the labels with which a series was queued. A pushed series that storage refuses is not forwarded, because a receiver would refuse
// its whole request. kernels/wire/series-labels.ts has the rules of storage.
import { isAscii, isUtf8 } from 'node:buffer';
import { compareUtf8, Labels, tenantLabel, valueKindLabel } from '../model/index.ts';
import { FieldReader, labelLimits } from '../wire/index.ts';

const nameField = 1;
const valueField = 2;
/** What storage counts for the two lengths of a label. */
const lengthsBytes = 6;

/** `read` gets the reader at each name and value. */
function readLabels<Text>(fields: Uint8Array, missing: Text, read: (label: FieldReader) => Text): [Text, Text][] {
  const pairs: [Text, Text][] = [];
  for (let series = FieldReader.of(fields), label; series.next();) {
    const pair: [Text, Text] = [missing, missing];
    for (label = series.message(label); label.next();) {
      if (label.field === nameField || label.field === valueField) pair[label.field - nameField] = read(label);
      else label.skip();
    }
    pairs.push(pair);
  }
  return pairs;
}

function hasValidBytes(fields: Uint8Array): boolean {
  const pairs = readLabels<Uint8Array>(fields, new Uint8Array(0), (label) => label.bytes());
  const { countMax, nameBytesMax, valueBytesMax, seriesBytesMax } = labelLimits;
  const sizeBytes = pairs.reduce((sum, [name, value]) => sum + name.length + value.length + lengthsBytes, 0);
  const isValid = ([name, value]: readonly [Uint8Array, Uint8Array]): boolean =>
    name.length <= nameBytesMax && value.length <= valueBytesMax && isUtf8(name) && isUtf8(value);
  return pairs.length <= countMax && sizeBytes <= seriesBytesMax && pairs.every(isValid);
}

/** `fields`: the Label fields of a TimeSeries, in any order. Undefined if the series is pushed and invalid. Throws WIRE_CORRUPT. */
export function sourceLabelsOf(fields: Uint8Array, isPushed: boolean): Labels | undefined {
  const pairs = readLabels(fields, '', (label) => label.text());
  const isSorted =
    pairs.length <= labelLimits.countMax &&
    pairs.every(([name, value], at) => value !== '' && compareUtf8(pairs[at - 1]?.[0] ?? '', name) < 0);
  const labels = isSorted ? new Labels(([] as string[]).concat(...pairs)) : Labels.of(pairs);
  if (!isPushed) return labels;
  if (labels.metricName === '' || labels.has(tenantLabel) || labels.has(valueKindLabel)) return undefined;
  if (!isSorted && new Set(['', ...pairs.map(([name]) => name)]).size <= pairs.length) return undefined;
  // So few bytes exceed no limit, because 257 different names would need more.
  return (fields.length <= labelLimits.nameBytesMax && isAscii(fields)) || hasValidBytes(fields) ? labels : undefined;
}
