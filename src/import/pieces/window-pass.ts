// One pass over the blocks of a window, in a thread. It writes their floats as pieces, and names the *rest*, which needs remote write:
// histograms, and whole series with start timestamps or anything unusual. The node thus judges all that it might refuse, in its own words.
import { dayMs } from '../../base/index.ts';
import { decodeLabels, type Matcher, matchersOf, tenantLabel } from '../../model/index.ts';
import { compareLabelBytes, isSelected, SeriesName, SeriesRules } from '../../storage/index.ts';
import { BlockReading } from '../block-reading.ts';
import { type OtherValues, together } from '../other-values.ts';
import { EarlierRun } from './earlier-run.ts';
import { type CutterPorts, PartCutter } from './part-cutter.ts';
import type { PieceThreadNeeds, WindowJob, WindowOutcome } from './protocol.ts';
import { relayedFiles } from './relayed-source.ts';
import type { SeriesNames, StoredName } from './series-names.ts';
import { SeriesSamples } from './series-samples.ts';
import { type SeriesEntry, windowSeries } from './window-series.ts';

export interface PassPorts extends CutterPorts, Pick<PieceThreadNeeds, 'read' | 'progress'> {
  readonly names: SeriesNames;
  isCounter(...asked: Parameters<PieceThreadNeeds['isCounter']>): Promise<boolean>;
}

const progressSamples = 1_000_000;

/** The selectors whose retention may hide samples of the window. */
function expiringIn({ window, terms: { limits, tenant, nowMs } }: WindowJob): Matcher[][] {
  const entries = [limits, limits?.tenants.get(tenant)].flatMap((scope) => scope?.retention ?? []);
  return entries.filter(({ keepMs }) => nowMs - keepMs + dayMs > window.startMs).map(({ match }) => matchersOf(match));
}

export class WindowPass {
  readonly #job: WindowJob;
  readonly #ports: PassPorts;
  readonly #samples: SeriesSamples;
  readonly #rules: SeriesRules;
  readonly #expiring: readonly Matcher[][];
  readonly #seriesName = new SeriesName();
  readonly #rests: readonly { readonly whole: Set<number>; readonly histograms: Set<number> }[];
  /** Undefined once a series is new to the node. */
  #earlier: EarlierRun | undefined;
  /** The labels of the last series that belongs into a piece. */
  #last: Uint8Array | undefined;
  /** The node's totals say nothing about a series without a name, so it is sent in every run. */
  #hasUnnamed = false;
  #restSamplesCount = 0;
  #lost: OtherValues | undefined;
  #dropped: WindowOutcome['dropped'];

  constructor(job: WindowJob, ports: PassPorts) {
    this.#job = job;
    this.#ports = ports;
    this.#samples = new SeriesSamples(job.window);
    this.#rules = new SeriesRules(job.terms.limits);
    this.#expiring = expiringIn(job);
    this.#rests = job.blocks.map(() => ({ whole: new Set(), histograms: new Set() }));
    this.#earlier = job.held && new EarlierRun(job.held);
  }

  /** See `PieceThreadCalls`. Throws the errors of a bucket, of the scratch disk and of `store`. */
  async run(): Promise<WindowOutcome | undefined> {
    const [job, ports] = [this.#job, this.#ports];
    const files = relayedFiles(job, ports.read);
    using opened = new DisposableStack();
    const readings = job.blocks.map((block) => opened.use(new BlockReading(files, block, job.window)));
    await using cutter = new PartCutter(job.window, job.terms.partBytesMax, ports);
    let [readCount, toldCount] = [0, 0];
    for await (const { name, entries } of windowSeries(readings, (fields) =>
      ports.names.of(fields, job.terms.tenant),
    )) {
      await this.#samples.read(name, entries, await this.#isCounter(entries));
      readCount += this.#samples.readCount;
      await this.#place(name, entries, cutter);
      if (this.#earlier?.isRefuted) return undefined;
      const doneCount = readCount - this.#restSamplesCount;
      if (doneCount - toldCount >= progressSamples) ports.progress((toldCount = doneCount));
    }
    await cutter.end();
    const stored = this.#earlier?.stored;
    if (stored === 'other') return undefined;
    const wasStored = stored === 'all' && !this.#hasUnnamed;
    ports.progress(wasStored ? readCount : readCount - this.#restSamplesCount);
    const noRest = { whole: new Set<number>(), histograms: new Set<number>() };
    const blocks = readings.map(({ outcome }, place) => ({
      ...outcome,
      rest: (!wasStored && this.#rests[place]) || noRest,
    }));
    return { blocks, lost: this.#lost, dropped: this.#dropped, wasStored };
  }

  #isCounter(entries: readonly SeriesEntry[]): Promise<boolean> | false {
    const entry = entries.find(({ reading }) => reading.planned.meta.resolutionMs > 0);
    if (!entry) return false;
    // A view would take all symbols of the block along to the other thread.
    return this.#ports.isCounter(
      entry.reading.labelsOf(entry.series).map(([name, value]) => [name.slice(), value.slice()]),
    );
  }

  /** Decides what becomes of the series that was read last. */
  async #place(name: StoredName | undefined, entries: readonly SeriesEntry[], cutter: PartCutter): Promise<void> {
    const samples = this.#samples;
    if (samples.readCount === 0) return;
    if (name && this.#rules.hasDrops && this.#rules.isDropped(this.#seriesName.read(name.labelBytes), name.labelBytes))
      return this.#drop(name);
    this.#hasUnnamed ||= !name || samples.isIrregular;
    const isPlain = name !== undefined && this.#isPlain(name);
    for (const { place, series } of isPlain ? samples.withHistograms : entries)
      this.#rests[place]?.[isPlain ? 'histograms' : 'whole'].add(series.ref);
    this.#restSamplesCount += isPlain ? samples.histogramsCount : samples.readCount;
    if (!name) return;
    const isInPiece = isPlain && samples.floats.count > 0;
    if (isInPiece && this.#earlier?.endsHere) this.#earlier = undefined;
    if (this.#earlier) this.#recount(this.#earlier, name, isInPiece);
    else if (isInPiece) await cutter.add({ ...name, samples: samples.floats }, this.#last);
    if (!isInPiece) return;
    this.#last = name.labelBytes;
    this.#lost = together(this.#lost, samples.lost);
  }

  #isPlain({ labelBytes }: StoredName): boolean {
    const isInOrder = !this.#last || compareLabelBytes(this.#last, labelBytes) < 0;
    const mayExpire = this.#expiring.length > 0 && isSelected(this.#expiring, decodeLabels(labelBytes));
    return isInOrder && !mayExpire && !this.#samples.isIrregular && !this.#samples.hasStarts;
  }

  #drop({ labelBytes }: StoredName): void {
    const { samplesCount = 0, example = String(decodeLabels(labelBytes).without(tenantLabel)) } = this.#dropped ?? {};
    this.#dropped = { samplesCount: samplesCount + this.#samples.readCount, example };
  }

  #recount(earlier: EarlierRun, name: StoredName, isInPiece: boolean): void {
    const { kernel } = this.#ports;
    const { timestampsMs, values, count } = this.#samples.floats;
    const floats = { samplesCount: count, sum: kernel.digestOf(name.fingerprint, timestampsMs, values, count) };
    earlier.add(floats, isInPiece, this.#samples.companionDigests(name, kernel));
  }
}
