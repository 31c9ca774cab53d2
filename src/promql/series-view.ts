// The one view of the series that every reader gets: queries, lists of series and labels, exemplars, counts, and the aggregations that a
// node evaluates for others. The storage has series with reserved labels. The view first unites the kinds of each server's series (kinds/),
// and then the servers (pairs/). In the other order, a stale marker of one server would end the histograms of the other.
import { TimbalaError } from '../base/index.ts';
import type { Labels } from '../model/index.ts';
import { decodeFragmentRequest, encodeFragmentRequest } from './fragments/fragment-request.ts';
import { type ExemplarRequest, findExemplars, type FoundExemplars } from './kinds/find-exemplars.ts';
import { KindsQueryable, type PlacedSeries, type SampleRequest, type StoredSeries } from './kinds/united-kinds.ts';
import { KnownPairs, PairedQueryable } from './pairs/paired-queryable.ts';
import type { ReplicaLabels } from './pairs/replica-labels.ts';
import type { LabelRequest, Queryable, QueryControl, SelectedSeries, SelectRequest } from './queryable.ts';
import { withRollups } from './rollups/rolled-up-series.ts';
import { selectRolledUp } from './rollups/select-rolled-up.ts';

/** What decides how a reader sees the stored series. The node that receives a query decides it for all nodes. */
export interface ViewScope {
  readonly replicaLabels: ReplicaLabels;
}

/** The series of each server on their own: what is counted, placed and deleted. */
export interface SeriesOfEachServer extends Pick<Queryable, 'select'> {
  sample(request: SampleRequest, control: QueryControl): Promise<Labels[]>;
  placed(request: LabelRequest, control: QueryControl): Promise<PlacedSeries[]>;
}

export interface SeriesView extends Queryable {
  readonly ofEachServer: SeriesOfEachServer;
  exemplars(request: ExemplarRequest, control: QueryControl): Promise<FoundExemplars>;
  /**
   * Like `select`, if the storage is only this node's share of a cluster. Throws PARTIAL_INEXACT if a series consists of several stored
   * ones, because these have different owners.
   */
  selectShare(request: SelectRequest, control: QueryControl): Promise<readonly SelectedSeries[]>;
  warnings(): readonly string[];
}

/** `known` should outlive the view: it saves later queries a selection. */
export function seriesView(stored: StoredSeries, { replicaLabels }: ViewScope, known = new KnownPairs()): SeriesView {
  const ofEachServer = new KindsQueryable(stored);
  const united = new PairedQueryable(ofEachServer, replicaLabels, known);
  const fragments = stored.fragments?.bind(stored);
  return {
    ofEachServer,
    select: (requests, control) => selectRolledUp(united, requests, control),
    expectStretches: () => stored.expectStretches?.(),
    series: (request, control) => united.series(request, control),
    labelNames: (request, control) => united.labelNames(request, control),
    labelValues: (name, request, control) => united.labelValues(name, request, control),
    exemplars: (request, control) => findExemplars(stored, request, control, replicaLabels),
    warnings: () => stored.warnings?.() ?? [],
    selectShare: async (request, control) => {
      const series = (await ofEachServer.select([request], control))[0]?.series ?? [];
      if (!replicaLabels.areNamedBy(request.matchers) && series.some(({ labels }) => replicaLabels.areOn(labels))) {
        throw inexact('servers that scrape the same targets are one series, whose copies other nodes may hold');
      }
      if (series.some(({ mayHaveHistograms }) => mayHaveHistograms)) {
        throw inexact('the floats of series with histograms may be on other nodes');
      }
      return withRollups(series, request, control);
    },
    ...(fragments && {
      fragments: ({ encoded, reach }, control) => {
        const scoped = { ...decodeFragmentRequest(encoded), replicaLabels: replicaLabels.furtherNames };
        return fragments({ encoded: encodeFragmentRequest(scoped), reach }, control);
      },
    }),
  };
}

const inexact = (reason: string): TimbalaError => new TimbalaError('PARTIAL_INEXACT', reason);
