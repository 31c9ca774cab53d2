// Sample records with histograms and exemplars (docs/formats/log-samples.md). Such a record has version 2: it contains a record of version
// 1, followed by the histograms and exemplars for which some of its samples stand. All other records have version 1.
import { ByteReader, ByteWriter, hasCode, TimbalaError } from '../../base/index.ts';
import type { SeriesBody } from '../../wasm/index.ts';

const versionWithBodies = 2;
/** Version, length of the samples and number of bodies. */
const recordHeaderBytesMax = 10;
/** Reference, timestamp and length. */
const bodyHeaderBytesMax = 16;

export interface SampleRecord {
  /** A record of version 1, for Head.decodeSamples. */
  readonly samples: Uint8Array;
  /** Views of the record. Their series are references of the record's writer, as in `samples`. */
  readonly bodies: readonly SeriesBody[];
}

/** Returns `samples` itself if there are no bodies. */
export function joinSampleRecord(samples: Uint8Array, bodies: readonly SeriesBody[]): Uint8Array {
  if (bodies.length === 0) return samples;
  const writer = new ByteWriter(
    bodies.reduce(
      (sum, { encoded }) => sum + encoded.length + bodyHeaderBytesMax,
      samples.length + recordHeaderBytesMax,
    ),
  );
  writer.u8(versionWithBodies);
  writer.u32(samples.length);
  writer.bytes(samples);
  writer.uvarint(bodies.length);
  for (const { ref, timestampMs, encoded } of bodies) {
    writer.uvarint(ref);
    writer.i64(timestampMs);
    writer.uvarint(encoded.length);
    writer.bytes(encoded);
  }
  return writer.view();
}

/** Throws LOG_SAMPLES_CORRUPT. */
export function splitSampleRecord(record: Uint8Array): SampleRecord {
  if (record[0] !== versionWithBodies) return { samples: record, bodies: [] };
  try {
    const reader = new ByteReader(record, 1);
    const samples = reader.bytes(reader.u32());
    const bodies: SeriesBody[] = [];
    for (let left = reader.uvarint(); left > 0; left--) {
      const ref = reader.uvarint();
      const timestampMs = reader.i64();
      bodies.push({ ref, timestampMs, encoded: reader.bytes(reader.uvarint()) });
    }
    if (reader.remaining === 0) return { samples, bodies };
  } catch (error) {
    if (!hasCode(error, 'DECODE_SHORT') && !hasCode(error, 'DECODE_OVERLONG')) throw error;
  }
  throw new TimbalaError(
    'LOG_SAMPLES_CORRUPT',
    `sample record of ${record.length} bytes: malformed histograms or exemplars`,
  );
}
