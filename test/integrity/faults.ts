// Faults in the code that rewrites samples, planted in every node of this process. Each changes one series: in what a reader returns, or
// in what a writer stores after it has taken the digest.
import { onBug, present } from '../../src/base/index.ts';
import {
  addBodies,
  decodeHistogram,
  decodeLabels,
  encodeHistogram,
  encodeLabels,
  SampleBuffer,
} from '../../src/model/index.ts';
import { LabelRows } from '../../src/storage/index/label-rows.ts';
import { HistogramWriter } from '../../src/storage/part/histograms.ts';
import {
  mergeParts,
  Part,
  PartCopy,
  type PartSeries,
  PartWriter,
  type SeriesSource,
} from '../../src/storage/part/index.ts';
import { TimelineWriter } from '../../src/storage/part/timeline-writer.ts';
import { samplesWithin } from '../../src/storage/unflushed/unflushed-files.ts';
import { PagesKernel } from '../../src/wasm/index.ts';

export const changes = ['value', 'time', 'label', 'histogram', 'dropped series'] as const;

export interface Fault {
  /** `flush` covers the second try from the WAL too. `parts` covers all that reads parts: merges, fills and backups. */
  readonly input: 'flush' | 'parts';
  readonly side: 'reader' | 'writer';
  readonly change: (typeof changes)[number];
  readonly isLasting: boolean;
  /** Gets the labels as text. */
  readonly isVictim: (series: string) => boolean;
}

type Method = (this: unknown, ...inputs: unknown[]) => unknown;
type Source = Parameters<PartWriter['writeAll']>[0];
type Series = NonNullable<ReturnType<Source['next']>>;

/** A label that sorts last, so that the series keeps its place. */
const relabelled = (labelBytes: Uint8Array): Uint8Array => encodeLabels(decodeLabels(labelBytes).with('zz', 'wrong'));

/** The wrong value is the greater one, which would win in a cluster. */
function changed(samples: SampleBuffer, change: Fault['change']): SampleBuffer {
  const copy = samplesWithin(samples, { startMs: -Infinity, endMs: Infinity });
  const last = copy.count - 1;
  if (change === 'value') copy.values[last] = 2 * (copy.values[last] as number) + 1;
  if (change === 'time') copy.timestampsMs[last] = (copy.timestampsMs[last] as number) + 1;
  if (change !== 'histogram') return copy;
  copy.bodies = undefined;
  for (let i = 0; i <= last; i++) {
    const histogram = decodeHistogram(present(samples.bodies?.of(samples, i), 'histogram'));
    const encoded = encodeHistogram({ ...histogram, sum: histogram.sum + Number(i === last) });
    addBodies(copy, [{ timestampMs: copy.timestampsMs[i] as number, encoded }]);
  }
  return copy;
}

export class PlantedFault implements Disposable {
  hitsCount = 0;
  readonly #fault: Fault;
  readonly #undo = new DisposableStack();
  /** True while a writer has the series that it is to change. */
  #isArmed = false;
  /** What a merge has returned last. */
  #merged: PartSeries | undefined;

  constructor(fault: Fault) {
    this.#fault = fault;
    this.#undo.use(onBug(() => undefined));
    const faulty = (source: Source): Source => this.#faulty(source);
    this.#replace(PartWriter.prototype, 'writeAll', (sound, source, check) => sound(faulty(source), check));
    this.#replace(Object.getPrototypeOf(mergeParts([])) as SeriesSource, 'next', (sound) => (this.#merged = sound()));
    // A copy takes most series as they are encoded, and their samples could not be changed.
    if (fault.change === 'value' || fault.change === 'time' || (fault.side === 'writer' && fault.change !== 'label'))
      this.#replace(Part.prototype, 'encoded', () => undefined);
    if (fault.side === 'writer') this.#breakWriter();
  }

  [Symbol.dispose](): void {
    this.#undo.dispose();
  }

  #replace<Target extends object, Name extends keyof Target>(
    target: Target,
    name: Name,
    wrong: Target[Name] extends (...inputs: infer Inputs) => infer Result
      ? (this: Target, sound: (...inputs: Inputs) => Result, ...inputs: Inputs) => Result
      : never,
  ): void {
    const sound = target[name] as Method;
    const replacement: Method = function (...inputs) {
      return (wrong as Method).call(this, sound.bind(this), ...inputs);
    };
    Object.assign(target, { [name]: replacement });
    this.#undo.defer(() => void Object.assign(target, { [name]: sound }));
  }

  #faulty(source: Source): Source {
    const { input, side, change, isLasting, isVictim } = this.#fault;
    const sound = source.next.bind(source);
    const next = (): Series | undefined => {
      const series = sound();
      const isOfInput = (source instanceof PartCopy || series === this.#merged) === (input === 'parts');
      const hasSamples = isOfInput && series && ('encoded' in series || series.samples.count > 0);
      const isHit =
        !!hasSamples && (isLasting || this.hitsCount === 0) && isVictim(String(decodeLabels(series.labelBytes)));
      this.#isArmed = isHit && side === 'writer';
      if (isHit) this.hitsCount++;
      if (!series || !isHit || side === 'writer') return series;
      if (change === 'dropped series') return next();
      if (change === 'label') return { ...series, labelBytes: relabelled(series.labelBytes) };
      return { ...series, samples: changed((series as PartSeries).samples, change) };
    };
    const copies = 'digestsOfCopies' in source && { digestsOfCopies: source.digestsOfCopies.bind(source) };
    return { next, ...copies } as Source;
  }

  #breakWriter(): void {
    const { change } = this.#fault;
    const wrong = (samples: SampleBuffer): SampleBuffer => (this.#isArmed ? changed(samples, change) : samples);
    if (change === 'dropped series')
      this.#replace(PartWriter.prototype, 'add', (sound, series) => (this.#isArmed ? undefined : sound(series)));
    if (change === 'label')
      this.#replace(LabelRows.prototype, 'add', (sound, bytes, id) =>
        sound(this.#isArmed ? relabelled(bytes) : bytes, id),
      );
    if (change === 'histogram')
      this.#replace(HistogramWriter.prototype, 'add', (sound, position, samples, how) =>
        sound(position, wrong(samples), how),
      );
    if (change === 'time') {
      for (const name of ['timelineOf', 'ownTimelineOf'] as const)
        this.#replace(TimelineWriter.prototype, name, (sound, samples) => sound(wrong(samples)));
    }
    if (change !== 'value') return;
    const isArmed = (): boolean => this.#isArmed;
    this.#replace(PagesKernel.prototype, 'addDigest', function (sound, count) {
      sound(count);
      if (isArmed()) this.values[0] = 2 * (this.values[0] as number) + 1;
    });
  }
}
