// Looks at the times in a request of remote write, without decoding its series.
import type { WriteVersion } from '../wasm/index.ts';
import { FieldReader } from './field-reader.ts';

/** The numbers of fields, by the version of remote write. */
const layouts = { 1: { series: 1, histogram: 4 }, 2: { series: 5, histogram: 3 } } as const;
const [sampleField, sampleTimeField, histogramTimeField] = [2, 2, 15];

/** `request`: not compressed. Throws WIRE_CORRUPT. */
export function hasSampleAfter(request: Uint8Array, version: WriteVersion, timeMs: number): boolean {
  const fields = layouts[version];
  const some = (reader: FieldReader, test: (field: number) => boolean | void): boolean => {
    while (reader.next()) if (test(reader.field)) return true;
    return false;
  };
  const isLater = (point: FieldReader, timeField: number): boolean =>
    some(point, (field) => (field === timeField ? point.integer() > timeMs : point.skip()));
  const hasLater = (series: FieldReader): boolean =>
    some(series, (field) => {
      if (field === sampleField) return isLater(series.message(), sampleTimeField);
      return field === fields.histogram ? isLater(series.message(), histogramTimeField) : series.skip();
    });
  const all = FieldReader.of(request);
  return some(all, (field) => (field === fields.series ? hasLater(all.message()) : all.skip()));
}
