// Refuses a large delete while earlier large ones are pending. Each thread that reads or writes keeps the selectors of all pending deletes,
// so a limit for one request is not enough.
import { mib, TimbalaError } from '../../base/index.ts';
import { type Matcher, regexSizeIn, selectorLimits } from '../../model/index.ts';
import { encodeSelectors, type SelectorsSize } from '../../storage/index.ts';

/** Each has room for the largest delete. */
const pendingMax: SelectorsSize = { bytes: 16 * mib, regexSize: 2 * selectorLimits.keptRegexSize };
/** A delete below this fraction of both is not checked. The compactor bounds the number of those. */
const smallFraction = 1 / 500;

const fractionOf = (sizes: readonly SelectorsSize[]): number =>
  Math.max(
    ...(['bytes', 'regexSize'] as const).map(
      (kind) => sizes.reduce((sum, size) => sum + size[kind], 0) / pendingMax[kind],
    ),
  );

export class DeleteRoom {
  readonly #pendingSize: () => Promise<SelectorsSize>;
  /** The large deletes that the compactor may not know yet. */
  readonly #underWay = new Set<SelectorsSize>();

  constructor(pendingSize: () => Promise<SelectorsSize>) {
    this.#pendingSize = pendingSize;
  }

  /** Throws DELETE_TOO_MANY instead of calling `remove`. */
  async admit(selectors: readonly (readonly Matcher[])[], remove: () => Promise<void>): Promise<void> {
    const size = { bytes: encodeSelectors(selectors).length, regexSize: regexSizeIn(selectors) };
    if (fractionOf([size]) < smallFraction) return remove();
    const earlier = [...this.#underWay];
    this.#underWay.add(size);
    try {
      if (fractionOf([await this.#pendingSize(), ...earlier, size]) <= 1) return await remove();
    } finally {
      this.#underWay.delete(size);
    }
    throw new TimbalaError(
      'DELETE_TOO_MANY',
      'the selectors of earlier deletes are large, and are still being applied; nothing was deleted. ' +
        'POST /api/v1/admin/tsdb/clean_tombstones applies them now. Then send this delete again',
    );
  }
}
