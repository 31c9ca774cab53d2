// The warnings and infos of a query: Prometheus's texts, deduplicated, each with the position of its expression. As in Prometheus, the API
// returns at most ten of each kind and counts the rest.
import type { MonotonicityReport } from './functions/index.ts';
import { formatGeneral } from './numbers/index.ts';

const shownMax = 10;

/** The bucket counts that one `histogram_quantile` call had to raise, over all its series and steps. */
interface MendedBuckets {
  offset: number;
  startMs: number;
  endMs: number;
  bucketMin: number;
  bucketMax: number;
  differenceMax: number;
  count: number;
}

/** Of equal texts, the one with the highest site is kept. Of counted texts, the first is kept. */
interface Placed {
  readonly site: number;
  readonly offset: number;
  /** How often it happened. Left out: the text does not say so. */
  readonly count?: number;
}

/** A warning or an info, without its position in the query. */
export interface Annotation {
  readonly kind: 'warning' | 'info';
  readonly text: string;
  /** True: the text says how often it happened. */
  readonly isCounted?: boolean;
}

/** An annotation from the node or the thread that evaluated a part of the query. */
export interface PlacedAnnotation extends Placed, Annotation {}

/** By step. `order`: the place of its series in the order of evaluation. */
type LastAtSteps = Map<number, { readonly order: number; readonly annotation: Annotation }>;

/** All annotations about some steps of a query, as plain data for another node or thread. */
export interface ToldAnnotations {
  readonly placed: readonly PlacedAnnotation[];
  /** By metric name. */
  readonly mended: readonly (readonly [string, MendedBuckets])[];
}

export class Annotations {
  readonly #warnings = new Map<string, Placed>();
  readonly #infos = new Map<string, Placed>();
  readonly #mended = new Map<string, MendedBuckets>();
  /** Complete when everything has been read. */
  readonly #lastAtSteps = new Map<LastAtSteps, Placed>();
  #sitesCount = 0;

  /**
   * Makes a site: a place in the query that may have annotations. Sites must be made in the order in which Prometheus evaluates: operands
   * before their operator, left before right. Of equal texts, Prometheus keeps the position of the last.
   */
  siteAt(offset: number): AnnotationSite {
    return new AnnotationSite(this, { site: this.#sitesCount++, offset });
  }

  /** The number of sites so far, which is the number of the next one. */
  get sitesCount(): number {
    return this.#sitesCount;
  }

  /** To be called before the same plan is built again, so that it uses the same sites. */
  restart(): void {
    this.#sitesCount = 0;
  }

  /** All annotations except those about raised bucket counts. */
  placed(): PlacedAnnotation[] {
    this.#settle();
    const of = (kind: PlacedAnnotation['kind'], held: ReadonlyMap<string, Placed>): PlacedAnnotation[] =>
      Array.from(held, ([text, place]) => ({ kind, text, ...place }));
    return [...of('warning', this.#warnings), ...of('info', this.#infos)];
  }

  /** Adds annotations of another node or thread, whose sites are counted from `firstSite` on. */
  takeOver(placed: Iterable<PlacedAnnotation>, firstSite: number): void {
    for (const { kind, text, ...place } of placed) {
      const here = { ...place, site: firstSite + place.site };
      this.#sitesCount = Math.max(this.#sitesCount, here.site + 1);
      this.tell({ kind, text }, here);
    }
  }

  tell({ kind, text, isCounted }: Annotation, place: Placed): void {
    const placed = isCounted ? { ...place, count: 1 } : place;
    if (kind === 'warning') this.warn(text, placed);
    else this.inform(text, placed);
  }

  keepLastAtSteps(lastAtSteps: LastAtSteps, placed: Placed): void {
    this.#lastAtSteps.set(lastAtSteps, placed);
  }

  #settle(): void {
    for (const [lastAtSteps, placed] of this.#lastAtSteps) {
      for (const { annotation } of lastAtSteps.values()) this.tell(annotation, placed);
    }
  }

  told(): ToldAnnotations {
    return { placed: this.placed(), mended: [...this.#mended] };
  }

  /** Adds the annotations about other steps of the same query. */
  add({ placed, mended }: ToldAnnotations): void {
    this.takeOver(placed, 0);
    for (const [metricName, buckets] of mended) this.#addMended(metricName, buckets);
  }

  warn(text: string, placed: Placed): void {
    keepLast(this.#warnings, text, placed);
  }

  inform(text: string, placed: Placed): void {
    keepLast(this.#infos, text, placed);
  }

  mended(metricName: string, report: MonotonicityReport, timeMs: number, offset: number): void {
    const { bucketMin, bucketMax, differenceMax } = report;
    const span = { offset, startMs: timeMs, endMs: timeMs };
    this.#addMended(metricName, { ...span, bucketMin, bucketMax, differenceMax, count: 1 });
  }

  /** One info sums up the raised bucket counts of a metric. */
  #addMended(metricName: string, more: MendedBuckets): void {
    const earlier = this.#mended.get(metricName);
    if (!earlier) {
      this.#mended.set(metricName, { ...more });
      return;
    }
    earlier.startMs = Math.min(earlier.startMs, more.startMs);
    earlier.endMs = Math.max(earlier.endMs, more.endMs);
    earlier.bucketMin = Math.min(earlier.bucketMin, more.bucketMin);
    earlier.bucketMax = Math.max(earlier.bucketMax, more.bucketMax);
    earlier.differenceMax = Math.max(earlier.differenceMax, more.differenceMax);
    earlier.count += more.count;
  }

  /** `formatPosition` turns a UTF-16 offset into Prometheus's `line:column`. */
  warnings(formatPosition: (offset: number) => string): string[] {
    this.#settle();
    const texts = Array.from(
      this.#warnings,
      ([text, { offset, count = 1 }]) =>
        `PromQL warning: ${text}${count > 1 ? ` (${count} occurrences)` : ''} (${formatPosition(offset)})`,
    );
    return limited(texts, 'warning');
  }

  infos(formatPosition: (offset: number) => string): string[] {
    this.#settle();
    const texts = Array.from(this.#infos, ([text, { offset }]) => `PromQL info: ${text} (${formatPosition(offset)})`);
    for (const [metricName, mended] of this.#mended) {
      texts.push(`PromQL info: ${mendedText(metricName, mended)} (${formatPosition(mended.offset)})`);
    }
    return limited(texts, 'info');
  }
}

export class AnnotationSite {
  readonly #annotations: Annotations;
  readonly #placed: Placed;
  #lastAtSteps: LastAtSteps | undefined;

  /** Made by Annotations.siteAt. */
  constructor(annotations: Annotations, placed: Placed) {
    this.#annotations = annotations;
    this.#placed = placed;
  }

  tell(annotation: Annotation): void {
    this.#annotations.tell(annotation, this.#placed);
  }

  /** Of several annotations about one step, only that of the last series counts, in whatever order the series are read. */
  tellAtStep(annotation: Annotation, step: number, order: number): void {
    if (!this.#lastAtSteps) {
      this.#lastAtSteps = new Map();
      this.#annotations.keepLastAtSteps(this.#lastAtSteps, this.#placed);
    }
    const last = this.#lastAtSteps.get(step);
    if (!last || last.order <= order) this.#lastAtSteps.set(step, { order, annotation });
  }

  invalidQuantile(quantile: number): void {
    this.#annotations.warn(`quantile value should be between 0 and 1, got ${formatGeneral(quantile)}`, this.#placed);
  }

  invalidIntegralStrategy(strategy: number): void {
    const text = `strategy should be 0, 1, or 2 (default), using 2, got ${formatGeneral(strategy)}`;
    this.#annotations.warn(text, this.#placed);
  }

  badBucketLabel(metricName: string, value: string): void {
    const text = `bucket label "le" is missing or has a malformed value of ${JSON.stringify(value)}`;
    this.#annotations.warn(text + forMetric(metricName), this.#placed);
  }

  possibleNonCounter(metricName: string): void {
    const text = 'metric might not be a counter, name does not end in _total/_sum/_count/_bucket:';
    this.#annotations.inform(`${text} ${JSON.stringify(metricName)}`, this.#placed);
  }

  sortInRangeQuery(): void {
    const text = 'sort is ineffective for range queries since results are always ordered by labels';
    this.#annotations.warn(text, this.#placed);
  }

  invalidRatio(ratio: number, cappedTo: number): void {
    const text = `ratio value should be between -1 and 1, got ${formatGeneral(ratio)}, capping to ${cappedTo}`;
    this.#annotations.warn(text, this.#placed);
  }

  /** Bucket counts fell where they should have risen. */
  mendedBuckets(metricName: string, report: MonotonicityReport, timeMs: number): void {
    this.#annotations.mended(metricName, report, timeMs, this.#placed.offset);
  }
}

function keepLast(held: Map<string, Placed>, text: string, placed: Placed): void {
  const earlier = held.get(text);
  if (earlier?.count !== undefined) held.set(text, { ...earlier, count: earlier.count + (placed.count ?? 1) });
  else if (!earlier || earlier.site < placed.site) held.set(text, placed);
}

function forMetric(metricName: string): string {
  return metricName === '' ? '' : ` for metric name ${JSON.stringify(metricName)}`;
}

function mendedText(metricName: string, mended: MendedBuckets): string {
  const help = 'https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile';
  const what = `input to histogram_quantile needed to be fixed for monotonicity (see ${help})${forMetric(metricName)}`;
  const buckets = `from buckets ${formatGeneral(mended.bucketMin)} to ${formatGeneral(mended.bucketMax)}`;
  const difference = `with a max diff of ${formatGeneral(mended.differenceMax, 2)}`;
  const samples = `over ${mended.count} samples from ${formatSeconds(mended.startMs)} to ${formatSeconds(mended.endMs)}`;
  return `${what}, ${buckets}, ${difference}, ${samples}`;
}

/** RFC 3339 in UTC, whole seconds (cut towards zero, as integer division has it). */
function formatSeconds(timeMs: number): string {
  return new Date(Math.trunc(timeMs / 1000) * 1000).toISOString().replace('.000Z', 'Z');
}

function limited(texts: string[], kind: 'warning' | 'info'): string[] {
  if (texts.length <= shownMax) return texts;
  return [...texts.slice(0, shownMax), `${texts.length - shownMax} more ${kind} annotations omitted`];
}
