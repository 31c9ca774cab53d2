// Remote write 1.0 requests as Prometheus's sender makes them: one TimeSeries message per sample, compressed by snappy.
import snappy from 'snappyjs';
import { WriteRequestBuilder as MessageBuilder } from '../../src/wire/index.ts';

export { encodeLabelFields } from '../../src/wire/index.ts';

export class WriteRequestBuilder extends MessageBuilder {
  /** The compressed body of what was added; starts a new request. The body belongs to the caller. */
  finish(): Uint8Array {
    return snappy.compress(this.take());
  }
}

export const uvarint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) | 128, ...uvarint(Math.floor(value / 128))];

/** What stands before up to 65,536 bytes that snappy does not compress, for bodies that are changed in place. */
export const snappyLiteralTag = (length: number): number[] =>
  length <= 60 ? [(length - 1) << 2] : [61 << 2, (length - 1) & 255, (length - 1) >> 8];
