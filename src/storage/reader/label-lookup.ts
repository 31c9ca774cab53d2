// Lists the series, label names or label values of a request, in order, without reading samples. Deleted series are left out.
import type { Labels, Matcher } from '../../model/index.ts';
import type { HeadExtent } from '../../wasm/index.ts';
import type { TimeInterval } from '../part/index.ts';
import type { GenerationView } from '../protocol.ts';
import { FoundTexts } from './found-labels.ts';
import { listSeries } from './listed-series.ts';
import { type HeadView, lookUpInHead } from './member-lookup.ts';
import { ShownLabels } from './shown-labels.ts';
import type { Search } from './view.ts';

export interface ReadLabelRequest {
  readonly selectors: readonly (readonly Matcher[])[];
  readonly startMs: number;
  readonly endMs: number;
  /** Only the first ones in order are needed; more may be returned. Undefined: all. */
  readonly limit?: number | undefined;
  /** For `series` only: a bitmap of 8,192 bytes with the partitions to include. Undefined: all. */
  readonly partitions?: Uint8Array | undefined;
}

/** Reads names or values of labels from parts and heads. */
interface LabelTexts {
  /** In order. */
  ofPart(shown: ShownLabels, matchers: readonly Matcher[]): string[];
  ofHead(head: HeadView, extent: HeadExtent): string[];
  ofSeries(labels: Labels): string[];
}

export class LabelLookup {
  readonly #search: Search;
  readonly #request: ReadLabelRequest;
  /** At least one. */
  readonly #selectors: ReadLabelRequest['selectors'];

  constructor(search: Search, request: ReadLabelRequest) {
    this.#search = search;
    this.#request = request;
    this.#selectors = request.selectors.length > 0 ? request.selectors : [[]];
  }

  series(): Promise<Labels[]> {
    const request = this.#request;
    return listSeries(this.#search, { ...request, selectors: this.#selectors }, (generation) =>
      headExtent([generation], request),
    );
  }

  names(): string[] {
    return this.#gather({
      ofPart: (shown, matchers) => shown.names(matchers),
      ofHead: ({ index }, extent) => index.labelNames(this.#selectors, extent, this.#search.check),
      ofSeries: (labels) => labels.entries().map(([name]) => name),
    });
  }

  values(name: string): string[] {
    return this.#gather({
      ofPart: (shown, matchers) => shown.values(name, matchers, this.#request.limit),
      ofHead: ({ index }, extent) => index.labelValues(name, this.#selectors, extent, this.#search.check),
      ofSeries: (labels) => labels.entries().flatMap(([own, value]) => (own === name ? value : [])),
    });
  }

  #gather(from: LabelTexts): string[] {
    const { store, view, horizon, parts, generations, control, check } = this.#search;
    const request = this.#request;
    const found = new FoundTexts(request.limit, control);
    const deletions = store.deletions(view.catalog, horizon);
    for (const entry of parts) {
      check();
      const shown = new ShownLabels(store.part(entry), entry, deletions, request, check);
      for (const matchers of this.#selectors) {
        for (const text of from.ofPart(shown, matchers)) found.add(text);
      }
    }
    const { latestMs } = store.horizons(view.catalog, horizon);
    const byHiding = Map.groupBy(generations, ({ minMs }) => Math.max(minMs, request.startMs) < latestMs);
    for (const [headId, ofHead] of Map.groupBy(byHiding.get(false) ?? [], (generation) => generation.headId)) {
      check();
      for (const text of from.ofHead(store.head(headId), headExtent(ofHead, request))) found.add(text);
    }
    // Only after a backfill does a head have samples that retention by selector hides. Each series is then looked at.
    for (const generation of byHiding.get(true) ?? []) {
      const head = store.head(generation.headId);
      const lookUp = lookUpInHead(head, generation.slot, deletions.ofHead);
      for (const matchers of this.#selectors) {
        for (const ref of head.index.select(matchers, headExtent([generation], request), check)) {
          check();
          if (!lookUp.isDeleted(ref, request)) for (const text of from.ofSeries(lookUp.labels(ref))) found.add(text);
        }
      }
    }
    return found.sorted();
  }
}

/** Selects the series of these generations, which all belong to one head. The range is left out if it covers all their samples. */
function headExtent(generations: readonly GenerationView[], range: TimeInterval): HeadExtent {
  const slots = generations.map(({ slot }) => slot);
  // Just after a flush, few of the head's series have a sample.
  const all = { slots, seriesCountMax: generations.reduce((sum, { samplesCount }) => sum + samplesCount, 0) };
  const isCut = ({ minMs, maxMs }: GenerationView): boolean => minMs < range.startMs || maxMs > range.endMs;
  return generations.some(isCut) ? { ...all, startMs: range.startMs, endMs: range.endMs } : all;
}
