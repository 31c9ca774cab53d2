// Decides for each series of a request that the head does not know by its bytes: it is accepted, dropped or refused. An accepted series
// counts at once, so that a limit also holds within one request. The others take no memory in the head.
//
// A series that is active is always accepted. In a cluster it may be active without this node knowing, because its sender came from
// another node. So a series is refused only after its owners were asked: the first pass ends with `OwnersNeeded`.
// A member that owns nothing sees no writes of other nodes, so it also asks before it accepts one.
import { decodeLabels, tenantLabel, type WriteSender } from '../../model/index.ts';
import type { WireBatch } from '../../wasm/index.ts';
import type { WriteRejection, WrittenCounts } from '../contracts.ts';
import type { Examples } from './examples.ts';
import type { LimitRemedies } from './limit-remedies.ts';
import type { MetricCount, SeriesCounts } from './series-counts.ts';
import type { SeriesName } from './series-name.ts';
import type { ReachedLimit, SeriesRules } from './series-rules.ts';
import { seriesKeyOf } from './active-table.ts';

/** The owners of these series must be asked whether they are active. Then the request is decoded again. */
export class OwnersNeeded extends Error {
  readonly keys: readonly number[];

  constructor(keys: readonly number[]) {
    super('owners must be asked about new series');
    this.keys = keys;
  }
}

export interface AdmissionTerms {
  /** Undefined: the node itself. */
  readonly sender?: WriteSender | undefined;
  /** For the series that their owners were asked about, whether they are active. Undefined: there is nobody to ask. */
  readonly answers?: ReadonlyMap<number, boolean> | undefined;
}

/** The metrics that rules write besides their results. If the node itself writes them, they are not dropped. */
export interface RuleMetricNames {
  /** They have a limit of their own. */
  readonly ofAlerts: readonly string[];
  /** They have no limit: there is one series for each group or rule. */
  readonly ofEvaluations: readonly string[];
}

export interface AdmissionContext {
  readonly counts: SeriesCounts;
  readonly rules: SeriesRules;
  readonly remedies: LimitRemedies;
  readonly examples: Examples;
  readonly name: SeriesName;
  readonly ruleNames: RuleMetricNames;
  /** The node counts the partitions of another member. These counts are only as recent as its last question to the owners. */
  readonly isBorrowed: boolean;
  onRefused(seriesCount: number): void;
}

interface Refused {
  readonly index: number;
  readonly key: number;
  readonly metric: MetricCount;
  readonly reached: ReachedLimit;
}

/** Computes the fingerprint of the companion that holds the histograms of a series. */
export type HistogramFingerprint = (labels: Uint8Array) => Uint8Array;

export class SeriesAdmission {
  /** The rows of the dropped series. */
  readonly droppedRows = new Set<number>();
  readonly #context: AdmissionContext;
  readonly #batch: WireBatch;
  readonly #terms: AdmissionTerms;
  readonly #histogramFingerprint: HistogramFingerprint;
  /** By row: its histograms, and its stale markers of histograms, which are among the samples too. */
  readonly #histograms: ReturnType<WireBatch['histogramsByRow']>;
  /** Of each new series. The fingerprints are views. */
  readonly fingerprints: Uint8Array[] = [];
  readonly #keys: Float64Array;
  readonly #hasExemplars: boolean;
  readonly #refused: Refused[] = [];
  readonly #unanswered: number[] = [];
  #firstDroppedIndex: number | undefined;

  constructor(context: AdmissionContext, batch: WireBatch, terms: AdmissionTerms, ofHistograms: HistogramFingerprint) {
    this.#context = context;
    this.#batch = batch;
    this.#terms = terms;
    this.#histogramFingerprint = ofHistograms;
    this.#histograms = batch.histogramsByRow();
    this.#hasExemplars = batch.exemplarsCount > 0;
    this.#keys = new Float64Array(batch.newSeriesCount);
    for (let index = 0; index < this.#keys.length; index++) {
      const fingerprint = batch.newSeriesFingerprint(index);
      this.fingerprints.push(fingerprint);
      this.#keys[index] = seriesKeyOf(fingerprint);
    }
  }

  /** `index`: among the new series of the batch. */
  accepts(index: number, labels: Uint8Array): boolean {
    const { counts, rules, examples, ruleNames, isBorrowed } = this.#context;
    const { sender, answers } = this.#terms;
    counts.table.fetchAhead(this.#keys, index);
    const name = this.#context.name.read(labels);
    const fingerprint = this.fingerprints[index] as Uint8Array;
    const row = this.#batch.newSeriesRow(index);
    const isOfAlert = sender === undefined && ruleNames.ofAlerts.includes(name.metric);
    const isSpared = sender
      ? row < (sender.upsCount ?? 0)
      : isOfAlert || !name.isCounted || ruleNames.ofEvaluations.includes(name.metric);
    if (rules.hasDrops && !isSpared && rules.isDropped(name, labels)) {
      this.droppedRows.add(row);
      this.#firstDroppedIndex ??= index;
      return false;
    }
    if (!name.isCounted) return true;
    const hasHistograms = this.#histograms.size > 0 && this.#histograms.has(row);
    const key = hasHistograms ? seriesKeyOf(this.#histogramFingerprint(labels)) : (this.#keys[index] as number);
    if (counts.table.touch(key, 0)) return true;
    if (isBorrowed && answers && !answers.has(key)) {
      this.#unanswered.push(key);
      return false;
    }
    const metric = counts.metricOf(name.tenant, name.metric);
    let reached: ReachedLimit | undefined;
    if (isOfAlert) reached = rules.reachedByAlerts(metric, counts);
    else if (!isSpared) reached = rules.reachedBy(metric, counts);
    const hasOnlyExemplars = !hasHistograms && this.#hasExemplars && this.#floatsCount(row) === 0;
    if (reached) {
      // Exemplars may belong to histograms, and histograms may continue floats.
      const other = hasOnlyExemplars ? this.#histogramFingerprint(labels) : fingerprint;
      if (!this.#isActive(hasOnlyExemplars || hasHistograms ? [key, seriesKeyOf(other)] : [key])) {
        this.#refused.push({ index, key, metric, reached });
        return false;
      }
    }
    const isGain = reached === undefined;
    if (!hasOnlyExemplars && counts.add(key, metric, 0, isGain) && isGain)
      examples.offer(metric, labels, fingerprint, sender);
    return true;
  }

  #isActive(keys: readonly number[]): boolean {
    const { answers } = this.#terms;
    if (keys.some((key) => answers?.get(key) === true || this.#context.counts.table.touch(key, 0))) return true;
    if (answers) this.#unanswered.push(...keys.filter((key) => !answers.has(key)));
    return false;
  }

  #floatsCount(row: number): number {
    const { samplesEnd } = this.#batch;
    return (samplesEnd[row] as number) - (samplesEnd[row - 1] ?? 0);
  }

  /** Samples and histograms of some rows, as their sender counts them. */
  #countsOf(rows: Iterable<number>): Pick<WrittenCounts, 'samples' | 'histograms'> {
    let samples = 0;
    let histograms = 0;
    for (const row of rows) {
      const ofRow = this.#histograms.get(row);
      samples += this.#floatsCount(row) - (ofRow?.staleCount ?? 0);
      histograms += ofRow?.count ?? 0;
    }
    return { samples, histograms };
  }

  /** Reports the series that were not accepted, and returns what was dropped. Throws OwnersNeeded. */
  finish(rejections: WriteRejection[]): Pick<WrittenCounts, 'samples' | 'histograms'> {
    if (this.#unanswered.length > 0) throw new OwnersNeeded(this.#unanswered);
    this.#reportRefused(rejections);
    const dropped = this.#countsOf(this.droppedRows);
    const samplesCount = dropped.samples + dropped.histograms;
    if (samplesCount > 0) {
      const remedy = this.#context.remedies.ofDropped(
        decodeLabels(this.#batch.newSeriesLabels(this.#firstDroppedIndex ?? 0)),
      );
      rejections.push({
        reason: 'DROPPED',
        text: `the limits drop the series; to store them, ${remedy}`,
        samplesCount,
      });
    }
    return dropped;
  }

  #reportRefused(rejections: WriteRejection[]): void {
    const [first] = this.#refused;
    if (!first) return;
    const batch = this.#batch;
    for (const { index, key, metric } of this.#refused) {
      this.#context.counts.noteRefused(key, metric);
      this.#context.examples.offer(
        metric,
        batch.newSeriesLabels(index),
        batch.newSeriesFingerprint(index),
        this.#terms.sender,
      );
    }
    this.#context.onRefused(this.#refused.length);
    const { samples, histograms } = this.#countsOf(this.#refused.map(({ index }) => batch.newSeriesRow(index)));
    // A series that has only exemplars loses no samples.
    if (samples + histograms === 0) return;
    rejections.push({ reason: 'SERIES_LIMIT', text: this.#describe(first), samplesCount: samples + histograms });
  }

  #describe({ index, metric, reached }: Refused): string {
    const { rules, remedies } = this.#context;
    const series = decodeLabels(this.#batch.newSeriesLabels(index)).without(tenantLabel);
    const reason = {
      metric: `its metric has reached its limit of ${rules.limitOfMetric(metric)} active series`,
      tenant: `the limit of ${rules.limitOfTenant(metric.tenant.name)} active series is reached`,
      alerts: `alerts have reached their limit of ${rules.limitOfAlerts(metric.tenant.name)} active series`,
    }[reached];
    return `series ${series}: it is new, and ${reason}; send fewer series, or ${remedies.ofRefused(metric, reached)}`;
  }
}
