// Decides which floats of downsampled blocks are counters. It reads all these blocks before any is sent, so that a series has
// one kind in all of them. The options decide first, then the aggregates, then the name.
// Memory grows with the number of metrics, and with the series of those few metrics that have both kinds.
import { TimbalaError } from '../base/index.ts';
import { compileRegex, metricNameLabel } from '../model/index.ts';
import { Block, isReadingError } from './block.ts';
import type { BlockMeta } from './block-meta.ts';
import { Behaviour, type Kind } from './downsampled/behaviour.ts';
import type { RawLabel } from './stored-labels.ts';
import type { ImportSource } from './source.ts';

/** Regular expressions for whole names of metrics. */
export type KindChoices = Readonly<Record<Kind, readonly string[]>>;

/** What the user should check. Each list has names of metrics, sorted. */
export interface Assumptions {
  /** By the aggregates, although the name suggests the other kind. */
  readonly againstName: Readonly<Record<Kind, readonly string[]>>;
  /** By the name, because the aggregates can't tell. */
  readonly byName: Readonly<Record<Kind, readonly string[]>>;
  /** These metrics' series are of both kinds. */
  readonly mixed: readonly string[];
}

/** Among the many series of a metric, a few look like the other kind by chance. From this fraction on, it is no chance. */
const minorityFractionMin = 1 / 10;
/** With fewer changes in a block, a series says too little to differ from its metric. */
const changesCountMin = 10;
const counterName = /^(.*)_(total|bucket|count|sum)$/s;
const kinds = ['counter', 'gauge'] as const;
const utf8 = new TextDecoder();

const metricOf = (labels: readonly RawLabel[]): string =>
  utf8.decode(labels.find(([name]) => utf8.decode(name) === metricNameLabel)?.[1]);
const keyOf = (labels: readonly RawLabel[]): string => JSON.stringify(labels.flat().map((each) => utf8.decode(each)));

class Metric {
  readonly behaviour = new Behaviour();
  /** Each block of a series has one. */
  readonly #votes = { counter: 0, gauge: 0 };

  add(ofSeries: Behaviour): void {
    this.behaviour.add(ofSeries);
    if (ofSeries.kind && ofSeries.changesCount >= changesCountMin) this.#votes[ofSeries.kind]++;
  }

  get mayBeMixed(): boolean {
    const { counter, gauge } = this.#votes;
    return Math.min(counter, gauge) >= Math.max(1, minorityFractionMin * (counter + gauge));
  }
}

export class Kinds {
  readonly #choices;
  readonly #metrics = new Map<string, Metric>();
  /** For metrics whose series are judged one by one: those, by `keyOf`. */
  readonly #series = new Map<string, Map<string, Behaviour>>();
  readonly #chosen = new Map<string, Kind | undefined>();

  /** Until `survey`, only the options and the names decide. Throws REGEX_INVALID. */
  constructor(choices: KindChoices) {
    this.#choices = kinds.flatMap((kind) =>
      choices[kind].map((pattern) => ({ kind, option: `--${kind}=${pattern}`, regex: compileRegex(pattern) })),
    );
  }

  /** Damage is left for the import to report. Throws COMMAND_INVALID for a choice that matches nothing, and the errors of a bucket. */
  async survey(
    source: ImportSource,
    blocks: readonly BlockMeta[],
    onFraction: (fraction: number) => void,
  ): Promise<void> {
    const isOpen = (name: string): boolean => {
      if (!this.#metrics.has(name)) this.#metrics.set(name, new Metric());
      return this.#choiceFor(name) === undefined;
    };
    for await (const { name, behaviour } of behaviours(source, blocks, isOpen, onFraction)) {
      this.#metrics.get(name)?.add(behaviour);
    }
    const unused = this.#choices.find(({ regex }) => !this.#metrics.keys().some((name) => regex.testExact(name)));
    if (unused) throw refused(`${unused.option} matches the whole name of no metric in a downsampled block`);

    for (const [name, { mayBeMixed }] of this.#metrics) if (mayBeMixed) this.#series.set(name, new Map());
    if (this.#series.size === 0) return;
    for await (const { name, labels, behaviour } of behaviours(
      source,
      blocks,
      (each) => this.#series.has(each),
      onFraction,
    )) {
      const series = this.#series.get(name);
      const key = keyOf(labels);
      behaviour.add(series?.get(key) ?? new Behaviour());
      series?.set(key, behaviour);
    }
  }

  /** `labels`: as the block has them. */
  isCounter(labels: readonly RawLabel[]): boolean {
    const name = metricOf(labels);
    const behaviour = this.#series.get(name)?.get(keyOf(labels)) ?? this.#metrics.get(name)?.behaviour;
    return (this.#choiceFor(name) ?? behaviour?.kind ?? this.#suggestedBy(name)) === 'counter';
  }

  get assumptions(): Assumptions {
    const lists = (): Record<Kind, string[]> => ({ counter: [], gauge: [] });
    const found = { againstName: lists(), byName: lists(), mixed: [] as string[] };
    for (const name of [...this.#metrics.keys()].toSorted()) {
      const { behaviour } = this.#metrics.get(name) as Metric;
      // A constant has the same values as either kind. Chosen metrics and histograms have no changes either.
      if (behaviour.changesCount === 0) continue;
      const shown = new Set((this.#series.get(name)?.values() ?? [behaviour].values()).map(({ kind }) => kind));
      const [kind] = kinds.filter((each) => shown.has(each));
      const suggested = this.#suggestedBy(name);
      if (kinds.every((each) => shown.has(each))) found.mixed.push(name);
      else if (kind === undefined) found.byName[suggested].push(name);
      else if (kind === 'gauge' ? counterName.test(name) : suggested === 'gauge') found.againstName[kind].push(name);
    }
    return found;
  }

  #choiceFor(name: string): Kind | undefined {
    if (!this.#chosen.has(name)) {
      const [first, ...others] = this.#choices.filter(({ regex }) => regex.testExact(name));
      const contrary = others.find(({ kind }) => kind !== first?.kind);
      if (contrary) throw refused(`both ${first?.option} and ${contrary.option} match the metric ${name}`);
      this.#chosen.set(name, first?.kind);
    }
    return this.#chosen.get(name);
  }

  /** A histogram or a summary has both `_count` and `_sum`. Alone, these are usual names for gauges. */
  #suggestedBy(name: string): Kind {
    const [, stem, ending] = counterName.exec(name) ?? [];
    if (ending === undefined) return 'gauge';
    const partner = { count: `${stem}_sum`, sum: `${stem}_count` }[ending];
    return partner === undefined || this.#metrics.has(partner) ? 'counter' : 'gauge';
  }
}

const refused = (what: string): TimbalaError =>
  new TimbalaError('COMMAND_INVALID', `${what}; correct the flag, and import again`);

/** The behaviour of each wanted series, once for each of its blocks. */
async function* behaviours(
  source: ImportSource,
  blocks: readonly BlockMeta[],
  isWanted: (name: string) => boolean,
  onFraction: (fraction: number) => void,
): AsyncGenerator<{ readonly name: string; readonly labels: readonly RawLabel[]; readonly behaviour: Behaviour }> {
  const allCount = blocks.reduce((sum, { seriesCount }) => sum + seriesCount, 1);
  let doneCount = 0;
  for (const meta of blocks) {
    let block: Block | undefined;
    try {
      block = await Block.open(source, meta);
      for await (const series of block.index.series(() => {})) {
        onFraction(Math.min(1, doneCount++ / allCount));
        const labels = block.labelsOf(series);
        const name = metricOf(labels);
        if (!isWanted(name)) continue;
        const behaviour = new Behaviour();
        await block.readAggregates(
          series,
          (aggregates) => 'histograms' in aggregates || behaviour.addChunk(aggregates),
        );
        yield { name, labels, behaviour };
      }
    } catch (error) {
      if (!isReadingError(error)) throw error;
    } finally {
      block?.close();
    }
  }
}
