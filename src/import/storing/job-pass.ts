// The one reader of an import. It merges the blocks of a job, and hands each series' samples to a piece or to remote write, by their time.
//
// Pieces get the floats of *plain* series. Histograms take remote write, and so do whole series with start timestamps or anything unusual.
// The node thus judges all that it might refuse, in its own words.
import { dayMs, firstNotBefore, lowerBound, sumOf } from '../../base/index.ts';
import { decodeLabels, type Matcher, matchersOf, SampleBuffer, tenantLabel } from '../../model/index.ts';
import type { Disk, Random } from '../../ports/index.ts';
import { compareLabelBytes, isSelected, SeriesName, SeriesRules } from '../../storage/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { BlockReading } from '../block-reading.ts';
import { type OtherValues, together } from '../other-values.ts';
import { SeriesSender } from '../series-sender.ts';
import { EarlierRun, isHeld, MadeDigests } from './earlier-run.ts';
import { PartCutter } from './part-cutter.ts';
import type { PassNeeds, PassOrder, PassOutcome, Stretch } from './protocol.ts';
import { relayedFiles } from './relayed-source.ts';
import { SeriesNames, type StoredName } from './series-names.ts';
import { companionDigests, countIn, floatsDigest, type SampleSlice, SeriesSamples } from './series-samples.ts';
import { type SeriesEntry, type WindowSeries, windowSeries } from './window-series.ts';

export type PassModules = Readonly<Record<'pages' | 'wire', WebAssembly.Module>>;

/** What the passes of one thread share. */
export class PassTools {
  readonly random: Random;
  /** For temporary files. No other thread uses it. Undefined: this thread makes no pieces. */
  readonly disk: Disk | undefined;
  readonly names: SeriesNames;
  readonly #modules: PassModules;
  readonly #kernels: PagesKernel[] = [];

  constructor(modules: PassModules, random: Random, disk?: Disk) {
    this.random = random;
    this.disk = disk;
    this.names = new SeriesNames(modules.wire, random);
    this.#modules = modules;
  }

  /** A kernel keeps state for its part, so each part that is open needs its own. */
  kernel(index: number): PagesKernel {
    return (this.#kernels[index] ??= new PagesKernel(this.#modules.pages));
  }
}

/** What a pass does in one stretch. */
interface Target {
  readonly stretch: Stretch;
  readonly made: MadeDigests;
  readonly cutter: PartCutter | undefined;
  readonly earlier: EarlierRun | undefined;
  /** The node's totals say nothing about some series of this time, so these are sent in every run. */
  hasUncounted: boolean;
}

/** Why a series is not plain. */
const irregular = {
  unnamed: 'their series have invalid labels, or their own value of an added label',
  unordered: 'their labels sort otherwise than in their block',
  expiring: 'retention by selector may hide them',
  starts: 'they have start timestamps',
};
export const otherSamplesReason = 'the node has other samples with these labels in their days';
const progressSamples = 1_000_000;

export class JobPass {
  readonly #order: PassOrder;
  readonly #tools: PassTools;
  readonly #needs: PassNeeds;
  readonly #isSurvey: boolean;
  readonly #isDerived: boolean;
  readonly #targets: readonly Target[];
  readonly #samples = new SeriesSamples();
  readonly #sliced = new SampleBuffer();
  readonly #rules: SeriesRules;
  readonly #seriesName = new SeriesName();
  /** The selectors whose retention may hide samples of the job. */
  readonly #expiring: readonly Matcher[][];
  readonly #senders: Readonly<Record<'checked' | 'unchecked', SeriesSender>>;
  readonly #written = new Map<string, number>();
  /** The labels of the last series that was in order. */
  #last: Uint8Array | undefined;
  #expiredCount = 0;
  #lost: OtherValues | undefined;
  #dropped: PassOutcome['dropped'];

  constructor(order: PassOrder, tools: PassTools, needs: PassNeeds) {
    const { stretches, blocks } = order;
    const { limits, tenant, nowMs, partBytesMax } = order.terms;
    this.#order = order;
    this.#tools = tools;
    this.#needs = needs;
    this.#isSurvey = stretches.some(({ route }) => route === 'survey');
    this.#isDerived = blocks.some(({ planned }) => planned.origin.isDerived);
    this.#rules = new SeriesRules(limits);
    const entries = [limits, limits?.tenants.get(tenant)].flatMap((scope) => scope?.retention ?? []);
    const startMs = stretches[0]?.startMs ?? -Infinity;
    this.#expiring = entries.flatMap(({ keepMs, match }) =>
      nowMs - keepMs + dayMs > startMs ? [matchersOf(match)] : [],
    );
    const cut = this.#isSurvey ? [] : stretches.filter(({ route }) => route === 'pieces');
    const cutterOf = (stretch: Stretch): PartCutter | undefined => {
      const { disk, random } = tools;
      if (!disk || !cut.includes(stretch)) return undefined;
      const kernel = tools.kernel(cut.indexOf(stretch));
      return new PartCutter(stretch, partBytesMax, cut.length, { disk, random, kernel, store: needs.store });
    };
    this.#targets = stretches.map((stretch) => ({
      stretch,
      made: new MadeDigests(),
      cutter: cutterOf(stretch),
      earlier: stretch.route === 'survey' ? new EarlierRun(stretch.held) : undefined,
      hasUncounted: false,
    }));
    const senderOf = (isChecked: boolean): SeriesSender =>
      new SeriesSender({
        send: (body, version = 1) => needs.send({ body, version, isChecked }),
        holdsWholeHours: this.#isDerived,
      });
    this.#senders = { checked: senderOf(true), unchecked: senderOf(false) };
  }

  /** Throws the errors of a bucket, of the scratch disk, of `store` and of `send`. */
  async run(): Promise<PassOutcome> {
    const order = this.#order;
    const files = relayedFiles(order, this.#needs.read);
    await using opened = new AsyncDisposableStack();
    const readings = order.blocks.map(({ planned, range }) => opened.use(new BlockReading(files, planned, range)));
    for (const { cutter } of this.#targets) opened.use(cutter);
    for (const sender of Object.values(this.#senders)) opened.use(sender);
    const tell = (): void =>
      this.#needs.progress({
        readCount: sumOf(readings, ({ readCount }) => readCount),
        samplesCount: sumOf(readings, ({ samplesCount }) => samplesCount),
      });
    let untoldCount = 0;
    for await (const series of windowSeries(readings, (fields) => this.#tools.names.of(fields, order.terms.tenant))) {
      const { entries } = series;
      if (this.#isDerived) await this.#samples.derive(entries, await this.#isCounter(entries[0] as SeriesEntry));
      else await this.#samples.read(entries);
      await this.#place(series);
      untoldCount += this.#samples.readCount;
      if (untoldCount < progressSamples) continue;
      untoldCount = 0;
      tell();
    }
    for (const { cutter } of this.#targets) await cutter?.end();
    for (const sender of Object.values(this.#senders)) await sender.end();
    tell();
    return {
      blocks: readings.map(({ outcome }) => outcome),
      stretches: this.#targets.map((target) => ({ ...decided(target), made: target.made.totals })),
      lost: this.#lost,
      dropped: this.#dropped,
      expiredCount: this.#expiredCount,
      written: this.#written,
    };
  }

  /** A view would take all symbols of the block along to the other thread. */
  #isCounter({ reading, series }: SeriesEntry): Promise<boolean> {
    return this.#needs.isCounter(reading.labelsOf(series).map(([name, value]) => [name.slice(), value.slice()]));
  }

  /** Decides what becomes of the series that was read last. */
  async #place(series: WindowSeries): Promise<void> {
    const { floats, histograms, lost } = this.#samples;
    let rest: SampleSlice = { floats, first: 0, end: floats.count, histograms };
    const takeBefore = (endMs: number): SampleSlice => {
      const end = lowerBound(floats.timestampsMs, endMs, rest.first, rest.end);
      const all = rest.histograms;
      const count = firstNotBefore(0, all.length, (index) => (all[index]?.timeMs ?? endMs) < endMs);
      const taken = { floats, first: rest.first, end, histograms: count > 0 ? all.slice(0, count) : [] };
      rest = { floats, first: end, end: rest.end, histograms: count > 0 ? all.slice(count) : all };
      return taken;
    };
    this.#lost = together(this.#lost, lost);
    this.#expiredCount += countIn(takeBefore(this.#order.terms.horizonMs));
    if (countIn(rest) === 0 || this.#drops(series.name, countIn(rest))) return;
    const after = this.#last;
    const reason = this.#irregularityOf(series);
    const outside = 'they lie outside the time of their block';
    for (const target of this.#targets) {
      const before = takeBefore(target.stretch.startMs);
      if (countIn(before) > 0) await this.#send(series, before, outside, true);
      const slice = takeBefore(target.stretch.endMs);
      if (countIn(slice) > 0) await this.#give(target, series, slice, reason, after);
      if (countIn(rest) === 0) return;
    }
    await this.#send(series, rest, outside, true);
  }

  #drops(name: StoredName | undefined, count: number): boolean {
    const rules = this.#rules;
    if (!name || !rules.hasDrops || !rules.isDropped(this.#seriesName.read(name.labelBytes), name.labelBytes))
      return false;
    const { samplesCount = 0, example = String(decodeLabels(name.labelBytes).without(tenantLabel)) } =
      this.#dropped ?? {};
    this.#dropped = { samplesCount: samplesCount + count, example };
    return true;
  }

  #irregularityOf({ name, isInArea }: WindowSeries): string | undefined {
    if (!name || !isInArea) return irregular.unnamed;
    if (this.#last && compareLabelBytes(this.#last, name.labelBytes) >= 0) return irregular.unordered;
    this.#last = name.labelBytes;
    if (this.#expiring.length > 0 && isSelected(this.#expiring, decodeLabels(name.labelBytes)))
      return irregular.expiring;
    return this.#samples.floats.startsMs ? irregular.starts : undefined;
  }

  /** `reason`: why the series is not plain. `after`: the labels of the series before it. */
  async #give(
    target: Target,
    series: WindowSeries,
    slice: SampleSlice,
    reason: string | undefined,
    after: Uint8Array | undefined,
  ): Promise<void> {
    const { stretch, made, cutter } = target;
    const { name, isInArea } = series;
    // Only then does an empty area prove that the node has no sample of the series.
    const isFirstInArea = reason !== irregular.unnamed && reason !== irregular.unordered;
    if (stretch.route === 'stored already') return;
    if (stretch.route === 'remote write')
      return this.#send(series, slice, stretch.reason, !(stretch.isEmpty && isFirstInArea));
    const isInPiece = reason === undefined && slice.end > slice.first;
    target.hasUncounted ||= reason === irregular.unnamed || reason === irregular.expiring;
    if (name && isInArea) {
      const kernel = this.#tools.kernel(0);
      made.add(floatsDigest(slice, name, kernel), isInPiece, companionDigests(slice, name, kernel));
      if (isInPiece) target.earlier?.note(name.labelBytes, made);
    }
    if (stretch.route === 'survey') return;
    const through = stretch.earlier?.through;
    if (name && isInPiece && !(through && compareLabelBytes(name.labelBytes, through) <= 0))
      await cutter?.add({ ...name, samples: this.#floatsOf(slice) }, after);
    const rest = reason === undefined ? { ...slice, first: slice.end } : slice;
    if (countIn(rest) > 0)
      await this.#send(
        series,
        rest,
        reason ?? 'they are native histograms',
        stretch.earlier !== undefined || !isFirstInArea,
      );
  }

  #floatsOf({ floats, first, end }: SampleSlice): SampleBuffer {
    if (end - first === floats.count) return floats;
    const sliced = this.#sliced;
    sliced.clear();
    sliced.reserve(end - first);
    sliced.timestampsMs.set(floats.timestampsMs.subarray(first, end));
    sliced.valueHalves.set(floats.valueHalves.subarray(2 * first, 2 * end));
    sliced.count = end - first;
    sliced.mayHoldStale = floats.mayHoldStale;
    return sliced;
  }

  async #send({ entries }: WindowSeries, slice: SampleSlice, reason: string, isChecked: boolean): Promise<void> {
    this.#written.set(reason, (this.#written.get(reason) ?? 0) + countIn(slice));
    if (this.#isSurvey) return;
    const { reading, series } = entries[0] as SeriesEntry;
    const labelFields = reading.labeller.encode(reading.labelsOf(series));
    const sender = this.#senders[isChecked ? 'checked' : 'unchecked'];
    await sender.addFloats(labelFields, slice.floats, slice.first, slice.end);
    await sender.addHistograms(labelFields, slice.histograms);
  }
}

function decided({ stretch, earlier, made, hasUncounted }: Target): Stretch {
  if (stretch.route !== 'survey') return stretch;
  const { startMs, endMs, held } = stretch;
  if (!hasUncounted && isHeld(held, 'all', made.totals.all)) return { startMs, endMs, route: 'stored already' };
  const stored = earlier?.stored(made);
  if (stored) return { startMs, endMs, route: 'pieces', earlier: stored };
  return { startMs, endMs, route: 'remote write', isEmpty: false, reason: otherSamplesReason };
}
