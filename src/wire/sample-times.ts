// Looks at the times in a request of remote write, without decoding its series.
import type { WriteVersion } from '../wasm/index.ts';
import { FieldReader } from './field-reader.ts';
import { fieldsOfVersion, histogramFields, sampleFields, seriesFields } from './remote-write-fields.ts';

/** `request`: not compressed. Throws WIRE_CORRUPT. */
export function hasSampleBefore(request: Uint8Array, version: WriteVersion, timeMs: number): boolean {
  const fields = fieldsOfVersion[version];
  const some = (reader: FieldReader, test: (field: number) => boolean | void): boolean => {
    while (reader.next()) if (test(reader.field)) return true;
    return false;
  };
  const isFound = (point: FieldReader, timeField: number): boolean =>
    some(point, (field) => (field === timeField ? Number(point.integer()) < timeMs : point.skip()));
  const hasFound = (series: FieldReader): boolean =>
    some(series, (field) => {
      if (field === seriesFields.sample) return isFound(series.message(), sampleFields.timestamp);
      return field === fields.histogram ? isFound(series.message(), histogramFields.timestamp) : series.skip();
    });
  const all = FieldReader.of(request);
  return some(all, (field) => (field === fields.series ? hasFound(all.message()) : all.skip()));
}
