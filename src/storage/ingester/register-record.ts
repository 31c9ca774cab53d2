// Registers the series of a series record, as the WAL and other nodes define them.
import { badLabels, type Lanes, rejectedRef } from '../../wasm/index.ts';
import { readSeriesRecord, refsOfRecord } from '../log/series-record.ts';

export interface RegisteredRecord {
  /** The references in the record, and those that the head has for the same series. */
  readonly recordRefs: Uint32Array<ArrayBuffer>;
  readonly ownRefs: Uint32Array<ArrayBuffer>;
}

export interface RegisterOptions {
  /** Only the series with these references. */
  readonly wanted?: ReadonlySet<number>;
  /** See `Lanes.registration`. */
  readonly meanwhile?: () => void;
}

/** Throws LOG_SERIES_CORRUPT, HEAD_BAD_LABELS and HEAD_MEMORY_FULL. */
export function registerRecord(head: Lanes, record: Uint8Array, options: RegisterOptions = {}): RegisteredRecord {
  const { wanted, meanwhile } = options;
  const recordRefs = refsOfRecord(record);
  const registration = head.registration(meanwhile);
  if (!wanted) registration.addRecord(record);
  else readSeriesRecord(record, (ref, fingerprint, labels) => wanted.has(ref) && registration.add(labels, fingerprint));
  const ownRefs = registration.finish();
  if (ownRefs.includes(rejectedRef)) throw badLabels();
  return { recordRefs: new Uint32Array(wanted ? recordRefs.filter((ref) => wanted.has(ref)) : recordRefs), ownRefs };
}
