// Retention by selector in the model of storage. A selector is the JSON of a list of series.
import { type EntryInForce, noSelectorRetention, type SelectorRetention } from '../../src/model/index.ts';
import type { Sample } from './data.ts';

export interface HorizonBugs {
  /** Digests, scans and pieces leave out what is only hidden. */
  readonly copiesNoHidden?: boolean;
  /** Merges leave out what is only hidden. */
  readonly mergesHiddenAway?: boolean;
  /** Reads show what is hidden until it is removed. */
  readonly readsHidden?: boolean;
}

type Horizon = 'hiddenBeforeMs' | 'removedBeforeMs';

const seriesOfSelectors = new Map<string, readonly number[]>();

export function selects({ selector }: Pick<EntryInForce, 'selector'>, series: number): boolean {
  if (!seriesOfSelectors.has(selector)) seriesOfSelectors.set(selector, JSON.parse(selector));
  return seriesOfSelectors.get(selector)?.includes(series) ?? false;
}

export const isBefore = ({ entries }: SelectorRetention, horizon: Horizon, { series, timestampMs }: Sample): boolean =>
  entries.some((entry) => timestampMs < entry[horizon] && selects(entry, series));

export class ModelHorizons {
  /** Called with each retention that the store gets. */
  onSet: ((retention: SelectorRetention) => void) | undefined;
  #current = noSelectorRetention;
  readonly #bugs: HorizonBugs;

  constructor(bugs: HorizonBugs) {
    this.#bugs = bugs;
  }

  set(retention: SelectorRetention): void {
    this.#current = retention;
    this.onSet?.(retention);
  }

  isRefused(sample: Sample): boolean {
    return this.#is(true, sample);
  }

  isRead(sample: Sample): boolean {
    return !this.#is(!this.#bugs.readsHidden, sample);
  }

  isCopied(sample: Sample): boolean {
    return !this.#is(this.#bugs.copiesNoHidden, sample);
  }

  isMergedAway(sample: Sample): boolean {
    return this.#is(this.#bugs.mergesHiddenAway, sample);
  }

  #is(isHiddenEnough: boolean | undefined, sample: Sample): boolean {
    return isBefore(this.#current, isHiddenEnough ? 'hiddenBeforeMs' : 'removedBeforeMs', sample);
  }
}
