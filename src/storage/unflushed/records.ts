// The samples of series that a flush could not write, in the simplest form (docs/formats/unflushed.md). It shares no code with the head
// or with parts, one of which has failed on them.
import { ByteReader, ByteWriter, TimbalaError } from '../../base/index.ts';
import { addBodies, SampleBuffer } from '../../model/index.ts';

const version = 1;

export interface UnflushedSeries {
  readonly labelBytes: Uint8Array;
  /** In time order, one for each timestamp, and at least one. */
  readonly samples: SampleBuffer;
}

export interface Records {
  /** Deletes and drops up to this number have been applied. */
  readonly tombstoneSeq: number;
  /** In label order. */
  readonly series: readonly UnflushedSeries[];
}

export function encodeRecords({ tombstoneSeq, series }: Records): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(version);
  writer.uvarint(tombstoneSeq);
  writer.uvarint(series.length);
  for (const { labelBytes, samples } of series) {
    writer.uvarint(labelBytes.length);
    writer.bytes(labelBytes);
    writer.uvarint(samples.count);
    for (let i = 0; i < samples.count; i++) {
      const body = samples.bodies?.of(samples, i);
      writer.i64(samples.timestampsMs[i] as number);
      writer.u32(samples.valueHalves[2 * i] as number);
      writer.u32(samples.valueHalves[2 * i + 1] as number);
      writer.uvarint(body?.length ?? 0);
      if (body) writer.bytes(body);
    }
  }
  return writer.copy();
}

/** The result has views of `bytes`. Throws STATE_VERSION and DECODE_…. */
export function decodeRecords(bytes: Uint8Array): Records {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== version) throw new TimbalaError('STATE_VERSION', 'a later release has written these records');
  const tombstoneSeq = reader.uvarint();
  const series: UnflushedSeries[] = [];
  for (let left = reader.uvarint(); left > 0; left--)
    series.push({ labelBytes: reader.bytes(reader.uvarint()), samples: readSamples(reader) });
  return { tombstoneSeq, series };
}

function readSamples(reader: ByteReader): SampleBuffer {
  const count = reader.uvarint();
  const samples = new SampleBuffer(Math.min(count, reader.remaining));
  for (; samples.count < count; samples.count++) {
    const timestampMs = (samples.timestampsMs[samples.count] = reader.i64());
    samples.valueHalves[2 * samples.count] = reader.u32();
    samples.valueHalves[2 * samples.count + 1] = reader.u32();
    const encoded = reader.bytes(reader.uvarint());
    if (encoded.length > 0) addBodies(samples, [{ timestampMs, encoded }]);
  }
  return samples;
}
