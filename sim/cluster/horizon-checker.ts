// The promises of retention by selector. It sees each document that an operator stores, and each version of the horizons that a store gets.
//
// - A query shows no sample that its coordinator's version and all later ones hide.
// - A sample is owed unless one of these hides it, or a version has removed it that is not older than the sample's write.
// - A version removes only what has been hidden for the whole rest, and what the operator has not taken back before.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { type ClusterDocument, isNewer } from '../../src/documents/index.ts';
import { type EntryInForce, type KeepEntry, noHorizonMs, type SelectorRetention } from '../../src/model/index.ts';
import type { Sample } from './data.ts';
import { isBefore } from './model-horizons.ts';

export const simRestMs = 4 * secondMs;
/** Longest time from a node's question for documents until it has taken its step. */
const stepMsMax = 3 * secondMs;

export const entriesOf = (text: string): KeepEntry[] => JSON.parse(text || '[]');

/** What retention by selector means for one query. */
export interface Expiry {
  mustHide(sample: Sample): boolean;
  mayLack(sample: Sample): boolean;
}

export class HorizonChecker {
  /** How often a sample was left out as it had to be, and how often one was looked for that had been hidden before. */
  readonly counts = { expiredChecked: 0, undoneChecked: 0, removalsChecked: 0 };
  readonly #versions: { readonly retention: SelectorRetention; readonly sinceMs: number }[] = [];
  readonly #documents: { readonly document: ClusterDocument; ackedMs: number }[] = [];
  /** By value: the highest version that a coordinator had when it began an acknowledged write. */
  readonly #writtenUnder = new Map<number, number>();
  readonly #timeOf: (ms: number) => number;

  /** `timeOf` converts virtual time to a timestamp. */
  constructor(timeOf: (ms: number) => number) {
    this.#timeOf = timeOf;
  }

  /** A node has stored it. The caller sets `ackedMs`. */
  stored(document: ClusterDocument): { ackedMs: number } {
    const entry = { document, ackedMs: Number.POSITIVE_INFINITY };
    this.#documents.push(entry);
    return entry;
  }

  acked(samples: readonly Sample[], version: number): void {
    for (const { value } of samples)
      this.#writtenUnder.set(value, Math.max(version, this.#writtenUnder.get(value) ?? 0));
  }

  /** Returns the promise that a new version breaks, if any. */
  applied(retention: SelectorRetention, nowMs: number): string | undefined {
    const text = JSON.stringify(retention);
    const isSame = (other: SelectorRetention): boolean =>
      other.version === retention.version && JSON.stringify(other) === text;
    if (this.#versions.some((known) => isSame(known.retention))) return undefined;
    const wrong = retention.entries.find((entry) => !this.#mayRemove(entry, retention.version, nowMs));
    this.#versions.push({ retention, sinceMs: nowMs });
    return wrong && `${wrong.selector} is removed before ${wrong.removedBeforeMs}`;
  }

  #mayRemove({ selector, removedBeforeMs }: EntryInForce, version: number, nowMs: number): boolean {
    if (removedBeforeMs === noHorizonMs) return true;
    const earlier = this.#versions.filter(({ retention }) => retention.version <= version);
    const reaches = ({ entries }: SelectorRetention, horizon: 'hiddenBeforeMs' | 'removedBeforeMs'): boolean =>
      entries.some((entry) => entry.selector === selector && entry[horizon] >= removedBeforeMs);
    const lastVersion = Math.max(...earlier.map(({ retention }) => retention.version));
    const last = earlier.filter(({ retention }) => retention.version >= Math.min(lastVersion, version - 1));
    if (last.some(({ retention }) => reaches(retention, 'removedBeforeMs'))) return true;
    this.counts.removalsChecked++;
    // Of two versions with one number, either may have been continued.
    const hiding = new Set(
      earlier.filter(({ retention }) => reaches(retention, 'hiddenBeforeMs')).map(({ retention }) => retention.version),
    );
    const hasRested = earlier.some(
      ({ retention, sinceMs }) => hiding.has(retention.version) && sinceMs <= nowMs - simRestMs,
    );
    const isReplaced = (document: ClusterDocument): boolean =>
      this.#documents.some((other) => other.ackedMs < nowMs - stepMsMax && isNewer(other.document, document));
    const asksForIt = (entry: KeepEntry): boolean =>
      entry.selector === selector && removedBeforeMs <= this.#timeOf(nowMs) - entry.keepMs + minuteMs;
    return (
      hasRested &&
      this.#documents.some(({ document }) => !isReplaced(document) && entriesOf(document.text).some(asksForIt))
    );
  }

  /** To be called with the answer. `version`: that of the coordinator when it was asked. */
  expiryFrom(version: number): Expiry | undefined {
    const all = this.#versions.map(({ retention }) => retention);
    if (all.length === 0) return undefined;
    const possible = all.filter((retention) => retention.version >= version);
    const hides = (sample: Sample) => (retention: SelectorRetention) => isBefore(retention, 'hiddenBeforeMs', sample);
    const mustHide = (sample: Sample): boolean => version > 0 && possible.every(hides(sample));
    const mayLack = (sample: Sample): boolean => {
      if (mustHide(sample)) this.counts.expiredChecked++;
      const since = this.#writtenUnder.get(sample.value) ?? 0;
      const removes = (retention: SelectorRetention): boolean =>
        retention.version >= since && isBefore(retention, 'removedBeforeMs', sample);
      if (possible.some(hides(sample)) || all.some(removes)) return true;
      if (all.some((retention) => retention.version >= since && hides(sample)(retention))) this.counts.undoneChecked++;
      return false;
    };
    return { mustHide, mayLack };
  }
}
