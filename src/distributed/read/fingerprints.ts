// The fingerprints of a list of series. They are a fact of the list, so a read of a cluster needs no labels while the copies agree.
import { factOf } from '../../model/index.ts';
import type { SelectedSeries } from '../../promql/index.ts';
import type { Reader } from '../../storage/index.ts';

export const fingerprintWords = 4;

/** Four words for each series. */
export function fingerprintsOf(reader: Pick<Reader, 'fingerprint'>, series: readonly SelectedSeries[]): Int32Array {
  const make = (): Int32Array => {
    const all = new Uint8Array(4 * fingerprintWords * series.length);
    series.forEach(({ labels }, index) => all.set(reader.fingerprint(labels), 4 * fingerprintWords * index));
    return new Int32Array(all.buffer);
  };
  return factOf(series, 'fingerprints', make, ({ byteLength }) => byteLength);
}

export const partitionAt = (fingerprints: Int32Array, index: number): number =>
  (fingerprints[fingerprintWords * index] as number) & 0xffff;
