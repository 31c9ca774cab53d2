// Finds out how far an earlier run has come in a day, from the node's totals alone.
//
// A run stores its pieces in the order of their series' labels. Digests add up. So the floats of the node equal those of the first series,
// for some number of them, exactly if all owners have these series and nothing else.
import { addDigests, areEqualDigests, noSamples, timesDigest } from '../../backup/index.ts';
import type { AreaTotals, Digest } from '../../model/index.ts';
import type { HeldTotals } from './protocol.ts';

/** The digests of what a pass has read for some time, within its area. */
export class MadeDigests {
  /** The digest of the floats that belong into pieces. */
  inPieces = noSamples;
  #floats = noSamples;
  #companions = noSamples;

  add(floats: Digest, isInPiece: boolean, companions: readonly Digest[]): void {
    if (isInPiece) this.inPieces = addDigests(this.inPieces, floats);
    this.#floats = addDigests(this.#floats, floats);
    this.#companions = companions.reduce(addDigests, this.#companions);
  }

  get totals(): AreaTotals {
    return { floats: this.#floats, all: addDigests(this.#floats, this.#companions) };
  }
}

export const isHeld = (held: HeldTotals, which: keyof AreaTotals, made: Digest): boolean =>
  areEqualDigests(timesDigest(made, held.copiesCount), held[which]);

export class EarlierRun {
  readonly #held: HeldTotals;
  /** Undefined unless the node has the floats of the first series, and no others. */
  #found: { readonly through: Uint8Array | undefined } | undefined;
  #last: Uint8Array | undefined;

  constructor(held: HeldTotals) {
    this.#held = held;
    if (held.floats.samplesCount === 0) this.#found = { through: undefined };
  }

  /** Call after each series that belongs into a piece. */
  note(labelBytes: Uint8Array, made: MadeDigests): void {
    this.#last = labelBytes;
    if (isHeld(this.#held, 'floats', made.inPieces)) this.#found = { through: labelBytes };
  }

  /** After the last series. Undefined: the node has other floats. */
  stored({ totals }: MadeDigests): { readonly through: Uint8Array | undefined } | undefined {
    return isHeld(this.#held, 'floats', totals.floats) ? { through: this.#last } : this.#found;
  }
}
