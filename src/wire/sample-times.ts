// Looks at the times in a request of remote write, without decoding its series.
import type { WriteVersion } from '../wasm/index.ts';
import { FieldReader } from './field-reader.ts';
import { fieldsOfVersion, histogramFields, sampleFields, seriesFields } from './remote-write-fields.ts';

/** `request`: not compressed. Throws WIRE_CORRUPT. */
export function hasSampleAfter(request: Uint8Array, version: WriteVersion, timeMs: number): boolean {
  const fields = fieldsOfVersion[version];
  const some = (reader: FieldReader, test: (field: number) => boolean | void): boolean => {
    while (reader.next()) if (test(reader.field)) return true;
    return false;
  };
  const isLater = (point: FieldReader, timeField: number): boolean =>
    some(point, (field) => (field === timeField ? point.integer() > timeMs : point.skip()));
  const hasLater = (series: FieldReader): boolean =>
    some(series, (field) => {
      if (field === seriesFields.sample) return isLater(series.message(), sampleFields.timestamp);
      return field === fields.histogram ? isLater(series.message(), histogramFields.timestamp) : series.skip();
    });
  const all = FieldReader.of(request);
  return some(all, (field) => (field === fields.series ? hasLater(all.message()) : all.skip()));
}
