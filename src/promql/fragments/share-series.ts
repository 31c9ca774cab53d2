// The series of one node's share, for an aggregation. Unlike series-view.ts, this can unite nothing, because the other variants of a series
// (census.ts) may be on other nodes. It gives the stored series that are whole series of the query.
import { TimbalaError } from '../../base/index.ts';
import { isCompanion, Labels, type Matcher, valueKindLabel } from '../../model/index.ts';
import { samplesOf, uniteKinds } from '../kinds/united-kinds.ts';
import { sampleBytes } from '../operators/loaded-series.ts';
import { CoverageReader } from '../pairs/coverage.ts';
import type { ReplicaLabels } from '../pairs/replica-labels.ts';
import { neighbourMs } from '../pairs/shown-samples.ts';
import { widened } from '../pairs/unite-copies.ts';
import type { Queryable, QueryControl, SelectedSeries, SelectRequest } from '../queryable.ts';
import { withRollups } from '../rollups/rolled-up-series.ts';
import { Census, type Cohort } from './census.ts';
import type { Leads } from './leads.ts';

/** The stored series of the partitions that a node serves alone. */
export interface StoredShare extends Pick<Queryable, 'select'> {
  /** As in docs/formats/labels.md, for any labels. */
  fingerprint(labels: Labels): Uint8Array;
}

/** Called after every series. If it returns a promise, the work waits for it, so that other work can use the thread. */
export type Pause = () => Promise<void> | undefined;

export class ShareSeries {
  readonly #share: StoredShare;
  /** The names of the labels that make a variant. */
  readonly #hidden: readonly string[];
  readonly #replica: ReplicaLabels | undefined;
  readonly #named = new Map<string, Labels>();

  constructor(share: StoredShare, replica: ReplicaLabels, matchers: readonly Matcher[]) {
    this.#share = share;
    this.#replica = replica.areNamedBy(matchers) ? undefined : replica;
    this.#hidden = [valueKindLabel, ...(this.#replica?.names ?? [])];
  }

  /** All series. Throws READ_SCATTERED unless they are floats without replica labels. */
  async plain(request: SelectRequest, control: QueryControl): Promise<readonly SelectedSeries[]> {
    const series = await this.alike(request, control);
    if (this.named.some(isCompanion)) throw scattered();
    return series;
  }

  /** All series. Throws READ_SCATTERED unless they are of one variant, without replica labels. Other nodes may still have another. */
  async alike(request: SelectRequest, control: QueryControl): Promise<readonly SelectedSeries[]> {
    const stored = await this.#select(request, control);
    const [first] = stored;
    if (!first) return stored;
    const hasHistograms = isCompanion(first.labels);
    if (stored.some(({ labels }) => isCompanion(labels) !== hasHistograms || this.#replica?.areOn(labels)))
      throw scattered();
    this.#name(this.#variantOf(first));
    return withRollups(uniteKinds(stored, refuseLack), request, control);
  }

  /** The series whose lead is here, with the labels that queries see. */
  async led(
    leads: Leads,
    request: SelectRequest,
    control: QueryControl,
    pause: Pause,
  ): Promise<readonly SelectedSeries[]> {
    const listed = new Map<bigint, Labels | 'none'>(leads.leadless.map((id) => [id, 'none']));
    for (const { variant, ids } of leads.others) for (const id of ids) listed.set(id, variant);
    const led: SelectedSeries[] = [];
    for (const series of await this.#select(request, control)) {
      const lead = (listed.size > 0 ? listed.get(this.#idOf(series)) : undefined) ?? leads.usual;
      if (lead === 'none') this.#name(this.#shown(series));
      else if (this.#hidden.every((name) => series.labels.get(name) === lead.get(name))) led.push(series);
      const paused = pause();
      if (paused) await paused;
    }
    const shown = uniteKinds(led, refuseLack).map((series) => relabelled(series, this.#shown(series)));
    return withRollups(
      shown.sort((a, b) => Labels.compare(a.labels, b.labels)),
      request,
      control,
    );
  }

  /** As in NamingFragment, of all selections so far. */
  get named(): Labels[] {
    return [...this.#named.values()];
  }

  #name(labels: Labels): void {
    this.#named.set(labels.key(), labels);
  }

  /** Holds for the range of the request, less `neighbourMs` on both sides. */
  async census(request: SelectRequest, control: QueryControl, pause: Pause): Promise<Cohort[]> {
    const admit = (additional: number): void => control.addBytes(sampleBytes * additional);
    const reader = new CoverageReader(widened(request, -neighbourMs), admit);
    const census = new Census();
    for (const series of await this.#select(request, control)) {
      control.check();
      const coverage = reader.read(series);
      if (coverage) census.add(this.#variantOf(series), coverage, this.#idOf(series));
      const paused = pause();
      if (paused) await paused;
    }
    return census.cohorts;
  }

  async #select(request: SelectRequest, control: QueryControl): Promise<readonly SelectedSeries[]> {
    return (await this.#share.select([samplesOf(request)], control))[0]?.series ?? [];
  }

  #variantOf({ labels }: SelectedSeries): Labels {
    return labels.filter((name) => this.#hidden.includes(name));
  }

  #shown({ labels }: SelectedSeries): Labels {
    return labels.without(...this.#hidden);
  }

  #idOf(series: SelectedSeries): bigint {
    const { buffer, byteOffset } = this.#share.fingerprint(this.#shown(series));
    return new DataView(buffer, byteOffset).getBigUint64(0, true);
  }
}

function scattered(): TimbalaError {
  return new TimbalaError('READ_SCATTERED', 'parts of pairs or histograms may be on other nodes; take a census');
}

function relabelled(series: SelectedSeries, labels: Labels): SelectedSeries {
  return {
    labels,
    mayHaveHistograms: series.mayHaveHistograms === true,
    read: (into, range) => series.read(into, range),
    readRollups: (into, field) => (series.readRollups ? series.readRollups(into, field) : into.clear()),
  };
}

/** The coordinator then reads the samples itself. Other owners may have the histograms, and otherwise it warns. */
function refuseLack(): never {
  throw new TimbalaError('READ_NOT_SHARED', 'some histograms are missing on this node');
}
