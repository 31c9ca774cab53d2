// Builds the canonical label bytes of one series after another from their pair numbers. Neighbours in label order differ in few labels,
// such as `instance` and `pod`, so it looks up only those, and copies the others from the series before.
import { ByteWriter } from '../../base/index.ts';

export class LabelWalk {
  readonly #writePair: (id: number, target: ByteWriter) => void;
  /** The last series: its number of pairs, their numbers, and the offset in `#bytes` at which each ends. */
  #count = 0;
  readonly #ids: number[] = [];
  readonly #ends: number[] = [];
  readonly #bytes = new ByteWriter();
  /** The bytes from the first label that differs. */
  readonly #rest = new ByteWriter();

  constructor(writePair: (id: number, target: ByteWriter) => void) {
    this.#writePair = writePair;
  }

  /** The bytes of the pairs [start, end): a view, valid until the next call. Throws what `writePair` throws. */
  bytesOf(pairs: Uint32Array, start: number, end: number): Uint8Array {
    const ids = this.#ids;
    const ends = this.#ends;
    const bytes = this.#bytes;
    const rest = this.#rest;
    const count = end - start;
    const knownCount = this.#count;
    const before = bytes.view();
    let i = 0;
    while (i < count && i < knownCount && ids[i] === pairs[start + i]) i++;
    const sharedBytes = i === 0 ? 0 : (ends[i - 1] as number);
    // If a pair can't be read, only the shared ones are still known.
    this.#count = i;
    rest.clear();
    for (let from = sharedBytes; i < count; i++) {
      const id = pairs[start + i] as number;
      const to = i < knownCount ? (ends[i] as number) : from;
      if (i < knownCount && ids[i] === id) rest.range(before, from, to);
      else this.#writePair(id, rest);
      from = to;
      ids[i] = id;
      ends[i] = sharedBytes + rest.length;
    }
    this.#count = count;
    bytes.truncate(sharedBytes);
    bytes.bytes(rest.view());
    return bytes.view();
  }
}
