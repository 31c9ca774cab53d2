// One query for the samples of several targets. After a rollout, a start or a takeover, storage is asked about every target, and a query
// for each would take minutes. Targets join while the query waits for its turn, so sharing delays none.
import { minuteMs } from '../base/index.ts';
import { type Labels, type Matcher, matchersFor } from '../model/index.ts';
import { seriesPerPage, type StoredPage, type StoredSample } from './contracts.ts';

const selectionsCountMax = 100;
const samplesCountMax = 10_000;
/** The query covers the ranges of all its targets, so these must be close together, also after a step of the clock. */
const spreadMsMax = minuteMs;

/** The samples in a closed range of the series that have these labels. One of the labels is `instance`. */
export interface TargetSelection {
  readonly labels: Labels;
  readonly fromMs: number;
  readonly toMs: number;
  /** As far as it is known. */
  readonly seriesCount: number;
}

/** Picks the part of one target from the result. */
export type SearchResult = (selection: TargetSelection) => StoredPage;

type Select = (matchers: readonly Matcher[], fromMs: number, toMs: number) => Promise<StoredPage>;

export class SharedSearch {
  readonly #labels: Labels[];
  readonly #intervalMs: number;
  readonly #firstToMs: number;
  #whole: Omit<TargetSelection, 'labels'>;
  #hasBegun = false;

  /** `intervalMs`: of all its targets. */
  constructor(first: TargetSelection, intervalMs: number) {
    this.#labels = [first.labels];
    this.#intervalMs = intervalMs;
    this.#firstToMs = first.toMs;
    this.#whole = first;
  }

  /** False if it needs another search. */
  join(selection: TargetSelection): boolean {
    const fromMs = Math.min(this.#whole.fromMs, selection.fromMs);
    const toMs = Math.max(this.#whole.toMs, selection.toMs);
    const seriesCount = this.#whole.seriesCount + selection.seriesCount;
    const samplesCount = (seriesCount * (toMs - fromMs)) / this.#intervalMs;
    const isFull =
      this.#labels.length >= selectionsCountMax || seriesCount > seriesPerPage || samplesCount > samplesCountMax;
    if (this.#hasBegun || isFull || Math.abs(selection.toMs - this.#firstToMs) > spreadMsMax) return false;
    this.#labels.push(selection.labels);
    this.#whole = { fromMs, toMs, seriesCount };
    return true;
  }

  async run(select: Select): Promise<SearchResult> {
    this.#hasBegun = true;
    const page = await select(this.#matchers(), this.#whole.fromMs, this.#whole.toMs);
    if ('error' in page) return () => page;
    const byInstance = Map.groupBy(page, instanceOf);
    return (selection) => byInstance.get(instanceOf(selection))?.filter(isSelectedBy(selection)) ?? [];
  }

  /** Only for the labels that all targets have: the series of the others may have such a label of their own. */
  #matchers(): Matcher[] {
    return matchersFor(this.#labels).filter(({ name }) => this.#labels.every((labels) => labels.has(name)));
  }
}

const instanceOf = ({ labels }: { readonly labels: Labels }): string => labels.get('instance');

function isSelectedBy({ labels, fromMs, toMs }: TargetSelection): (sample: StoredSample) => boolean {
  const pairs = labels.entries();
  return (sample) =>
    sample.timeMs >= fromMs &&
    sample.timeMs <= toMs &&
    pairs.every(([name, value]) => sample.labels.get(name) === value);
}
