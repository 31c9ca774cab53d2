// The compactor's work on deletes: it records them in MANIFEST, settles them, and knows which parts still hold what they hide.
import type { AppliedDeletes, DeleteRuleRequest } from '../contracts.ts';
import type { ManifestEdit, ManifestState, PartEntry } from '../manifest/manifest-edit.ts';
import { isSettled, settled } from '../tombstones.ts';
import type { Expiry } from './expiry.ts';

export interface DeleteWorkOptions {
  readonly state: ManifestState;
  readonly expiry: Expiry;
  readonly commit: (edit: ManifestEdit) => void;
}

export class DeleteWork {
  readonly #options: DeleteWorkOptions;

  constructor(options: DeleteWorkOptions) {
    this.#options = options;
  }

  /** Records the rules that the store does not have yet. Throws SELECTORS_INVALID. */
  apply(rules: readonly DeleteRuleRequest[]): AppliedDeletes {
    const { state, expiry, commit } = this.#options;
    const addTombstones = expiry.missingRules(rules);
    if (addTombstones.length > 0) commit({ addTombstones });
    const unsettled = [...state.tombstones.values()].filter((each) => !isSettled(each));
    return { throughSeq: state.tombstoneSeq, unsettled };
  }

  /** All samples that these deletes hide are in parts. From now on, writes into their ranges are accepted and stay. */
  settle(throughSeq: number): void {
    const { state, commit } = this.#options;
    const open = [...state.tombstones.values()].filter((each) => each.seq <= throughSeq && !isSettled(each));
    if (open.length > 0) commit({ addTombstones: open.map(settled) });
  }

  /** Whether the part may hold samples that were deleted after it was written. */
  holdsDeleted({ tombstoneSeq, minTimeMs, maxTimeMs }: PartEntry): boolean {
    return [...this.#options.state.tombstones.values()].some(
      ({ seq, startMs, endMs }) => seq > tombstoneSeq && startMs <= maxTimeMs && endMs >= minTimeMs,
    );
  }
}
