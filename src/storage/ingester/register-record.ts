// Registers the series of a series record, as the WAL and other nodes define them.
import { badLabels, type Lanes, rejectedRef } from '../../wasm/index.ts';
import { readSeriesRecord } from '../log/series-record.ts';

export interface RegisteredRecord {
  /** The references in the record, and those that the head has for the same series. */
  readonly recordRefs: Uint32Array<ArrayBuffer>;
  readonly ownRefs: Uint32Array<ArrayBuffer>;
}

/** With `wanted`, only the series with these references. Throws LOG_SERIES_CORRUPT, HEAD_BAD_LABELS and HEAD_MEMORY_FULL. */
export function registerRecord(head: Lanes, record: Uint8Array, wanted?: ReadonlySet<number>): RegisteredRecord {
  const recordRefs: number[] = [];
  const ownRefs = head.registerAll((add) =>
    readSeriesRecord(record, (ref, fingerprint, labels) => {
      if (wanted && !wanted.has(ref)) return;
      recordRefs.push(ref);
      add(labels, fingerprint);
    }),
  );
  if (ownRefs.includes(rejectedRef)) throw badLabels();
  return { recordRefs: new Uint32Array(recordRefs), ownRefs };
}
