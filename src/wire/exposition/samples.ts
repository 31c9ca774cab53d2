// Takes the samples that the kernel does not read by itself, from all formats. Their series must be selected in the kernel.
import { checkHistogram, type NativeHistogram, reduceBuckets, schemaMin } from '../../model/index.ts';
import type { LayoutEntry, ScrapeKernel } from '../../wasm/index.ts';
import { encodeHistogramMessage } from '../remote-write-histogram.ts';
import type { TextLabels } from '../text/index.ts';
import { encodeExemplarMessage } from '../write-request-builder.ts';

export interface ExpositionTerms {
  readonly timeMs: number;
  readonly honorsTimes: boolean;
  readonly takesNativeHistograms: boolean;
  /** Also beside a native histogram, or a converted one. */
  readonly keepsClassicHistograms: boolean;
  readonly convertsClassicHistograms: boolean;
  /** Of a native histogram, whose buckets are widened until both hold. */
  readonly bucketsMax: number;
  readonly schemaMax: number;
  /** What becomes of a series that is not in the layout. Throws if it fails the scrape. */
  entryOf(labels: TextLabels): LayoutEntry;
}

export interface ExposedExemplar {
  readonly labels: TextLabels;
  readonly value: number;
  readonly timeMs: number | undefined;
}

export class ExposedSamples {
  readonly kernel: ScrapeKernel;
  readonly terms: ExpositionTerms;
  /** Series that were not in the layout, and are not dropped. */
  newCount = 0;
  /** It fails the scrape only at the end, so that all samples are counted. */
  hasTooManyBuckets = false;
  /** Its labels have failed the scrape. The kernel has not counted it, but Prometheus would. */
  isLastRefused = false;

  constructor(kernel: ScrapeKernel, terms: ExpositionTerms) {
    this.kernel = kernel;
    this.terms = terms;
  }

  #define(labelsOf: () => TextLabels): void {
    if (this.kernel.isKnown) return;
    const labels = labelsOf();
    this.isLastRefused = true;
    const entry = this.terms.entryOf(labels);
    this.isLastRefused = false;
    this.kernel.define(entry);
    if (entry.kind !== 'note') this.newCount++;
  }

  #timeOf(ownMs: number | undefined): number {
    return (this.terms.honorsTimes ? ownMs : undefined) ?? this.terms.timeMs;
  }

  addFloat(labelsOf: () => TextLabels, value: number, ownMs: number | undefined, exemplar?: ExposedExemplar): void {
    this.#define(labelsOf);
    if (this.kernel.addSample(value, ownMs) && exemplar) this.#addExemplar(exemplar, ownMs);
  }

  addHistogram(
    labelsOf: () => TextLabels,
    sent: NativeHistogram,
    ownMs: number | undefined,
    exemplars: readonly ExposedExemplar[],
  ): void {
    this.#define(labelsOf);
    const { bucketsMax, schemaMax, honorsTimes } = this.terms;
    let histogram = sent;
    const isTooFine = ({ positive, negative, schema }: NativeHistogram): boolean =>
      positive.counts.length + negative.counts.length > bucketsMax || schema > schemaMax;
    while (isTooFine(histogram) && histogram.schema > schemaMin) {
      const steps = Math.max(1, histogram.schema - schemaMax);
      const positive = reduceBuckets(histogram.positive, steps);
      const negative = reduceBuckets(histogram.negative, steps);
      histogram = { ...histogram, positive, negative, schema: histogram.schema - steps };
    }
    const message = encodeHistogramMessage(histogram, this.#timeOf(ownMs));
    if (!this.kernel.addHistogram(message, honorsTimes && ownMs !== undefined)) return;
    // Not earlier: relabeling can drop a histogram that is invalid.
    checkHistogram(sent);
    this.hasTooManyBuckets ||= isTooFine(histogram);
    // Without times, those of one histogram could not be told from repetitions.
    for (const exemplar of exemplars) if (exemplar.timeMs !== undefined) this.#addExemplar(exemplar, ownMs);
  }

  #addExemplar({ labels, value, timeMs }: ExposedExemplar, sampleMs: number | undefined): void {
    this.kernel.addExemplar(`${timeMs} ${value} ${labels.join()}`, () =>
      encodeExemplarMessage(labels, value, timeMs ?? this.#timeOf(sampleMs)),
    );
  }
}
