// The one check of an import. It refuses before anything is written if samples would stand beside the node's own of the same targets, and
// double their sums or counts. No delete could separate them again. The first writer decides a series' labels, and an import follows it.
//
// It refuses if, in one class, most examples that the node has in some form conflict. An exact match is no excuse while the node also has a
// conflicting series for that time which the source lacks: a wrong import into an empty node would vouch for the next one.
import { hourMs, secondMs } from '../../base/index.ts';
import { type AskedNode, listSeries, queryNode, readFromNode } from '../../client/index.ts';
import {
  derivedInstancePattern,
  Labels,
  Matcher,
  metricNameLabel,
  podLabel,
  temporalityLabel,
} from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { ReplicaLabels } from '../../promql/index.ts';
import { encodeReadRequest, seriesInReadResponse, unwrapSnappy, visitSamples, wrapSnappy } from '../../wire/index.ts';
import { boundText } from '../../wire/text/index.ts';
import { areaOf, areEmptyAreas, asStored } from '../area.ts';
import { type ImportPlan, rangeOfBlock } from '../plan.ts';
import type { SendWrite } from '../requests.ts';
import type { ImportSource } from '../source.ts';
import { ImportRefusal } from '../refusal.ts';
import {
  derivedReplica,
  hiddenIn,
  type ImportOrigin,
  type LabelChoices,
  originKey,
  ownReplicaLabel,
} from '../stored-labels.ts';
import { commonRange, hourStartOf, type SourceRange } from '../time-ranges.ts';
import * as advice from './advice.ts';
import { type Conflict, conflictsOf, isUnknownReplica, relativesOf } from './conflicts.ts';
import {
  blockExamples,
  type Example,
  type ExampleClass,
  type ExampleSet,
  headExamples,
  rangeOfTimes,
  RequestExamples,
  timesMax,
} from './examples.ts';

export interface CheckTerms extends LabelChoices {
  readonly node: AskedNode;
  readonly clock: Clock;
}

/** An example that the node has in some form. */
interface Finding {
  readonly example: Example;
  readonly isExact: boolean;
  readonly conflicts: readonly Conflict[];
}

const derivedCopy = new Matcher(ownReplicaLabel, '=', derivedReplica);
const equalTo = (labels: Labels): Matcher[] => labels.entries().map(([name, value]) => new Matcher(name, '=', value));

/** Resolves with warnings. Throws LABELS_DIFFER, IMPORT_REFUSED, and the errors of the source. */
export async function checkPlan(
  plan: ImportPlan,
  source: ImportSource,
  asked: SourceRange,
  terms: CheckTerms,
): Promise<string[]> {
  const sets: ExampleSet[] = [];
  const byOrigin = [...Map.groupBy(plan.blocks, ({ origin }) => originKey(origin)).values()];
  for (const blocks of byOrigin) sets.push(await blockExamples(source, blocks, asked));
  for (const head of plan.heads) if (source.disk) sets.push(await headExamples(source.disk, head, asked));
  const check = new Check(sets, terms, plan.missingLabels);
  await check.run();
  for (const set of sets.slice(byOrigin.length)) await check.demandNoDerived(set);
  for (const [index, blocks] of byOrigin.entries()) {
    const { origin } = sets[index] as ExampleSet;
    if (origin.isDerived || !(await check.mayHaveDerived(origin, await (sets[index] as ExampleSet).range()))) continue;
    for (const block of blocks) {
      if (await check.mayHaveDerived(origin, commonRange(rangeOfBlock(block.meta), asked)))
        await check.demandNoDerived(
          await blockExamples(source, [block], asked),
          await (sets[index] as ExampleSet).range(),
        );
    }
  }
  return [...check.warnings];
}

/** For a text. A pipe can be read only once, so each class is checked before its first sample is sent. */
export class StreamCheck {
  readonly #examples: RequestExamples;
  readonly #check: Check;
  readonly #checked = new Set<ExampleClass>();
  readonly #onWarning: (warning: string) => void;
  #isDone = false;
  /** Requests are sent side by side, and none may overtake a check. */
  #last = Promise.resolve();

  constructor(origin: ImportOrigin, terms: CheckTerms, onWarning: (warning: string) => void) {
    this.#examples = new RequestExamples(origin);
    this.#check = new Check([this.#examples], terms, []);
    this.#onWarning = onWarning;
  }

  /** Takes the requests of a reading that sends nothing. */
  readonly collect: SendWrite = async (body, version = 1) =>
    this.#examples.add(unwrapSnappy(body, Infinity), version, this.#checked);

  /** After `collect` has got the whole text. Throws as `checkPlan` does. */
  async checkAll(): Promise<void> {
    await this.#checkNew();
    this.#isDone = true;
  }

  readonly beforeSending: SendWrite = async (body, version) => {
    if (!this.#isDone)
      await (this.#last = this.#last.then(() => this.collect(body, version)).then(() => this.#checkNew()));
  };

  async #checkNew(): Promise<void> {
    const examples = this.#examples.examples.filter((example) => !this.#checked.has(example.class));
    if (examples.length === 0) return;
    const told = new Set(this.#check.warnings);
    await this.#check.run((example) => examples.includes(example));
    await this.#check.demandNoDerived(this.#examples, undefined, examples);
    for (const example of examples) this.#checked.add(example.class);
    for (const warning of this.#check.warnings.difference(told)) this.#onWarning(warning);
  }
}

class Check {
  readonly warnings = new Set<string>();
  readonly #sets: readonly ExampleSet[];
  readonly #terms: CheckTerms;
  readonly #hidden: ReplicaLabels;
  /** External labels that `--label=NAME=` takes from the series. */
  readonly #removed: readonly string[];

  constructor(sets: readonly ExampleSet[], terms: CheckTerms, missingLabels: readonly string[]) {
    this.#sets = sets;
    this.#terms = terms;
    this.#hidden = hiddenIn(terms);
    this.#removed = missingLabels.filter((name) => new Map(terms.labels).get(name) === '');
  }

  /** By naming a label in `--label`, the user has decided about it, unless the flag removes one that the node has. */
  #isDecided(name: string, side: Conflict['side']): boolean {
    return new Map(this.#terms.labels).has(name) && !(side === 'node' && this.#removed.includes(name));
  }

  async run(isWanted = (_example: Example): boolean => true): Promise<void> {
    if (this.#sets.some(({ examples }) => examples.some((example) => example.class === 'up' && isWanted(example))))
      this.#demandNoTwins();
    for (const set of this.#sets) {
      const findings = await this.#find(set, set.examples.filter(isWanted));
      await this.#demandNoOtlp(set, findings);
      for (const ofClass of Map.groupBy(findings, ({ example }) => example.class).values())
        await this.#judge(set, ofClass);
      if (!set.origin.isDerived) await this.#demandSameMoments(set, findings);
    }
  }

  /** Two series `up` that differ only in a replica label are a pair that queries would not unite. */
  #demandNoTwins(): void {
    const hidden = this.#hidden;
    // Shards have other stems too, but they share no targets.
    const isShownReplica = (name: string): boolean => name === podLabel || isUnknownReplica(name, hidden);
    const shown = new Map(
      this.#sets.flatMap(({ ups }) => ups.map((up) => hidden.removeFrom(up))).map((up) => [up.key(), up]),
    );
    const targets = [...Map.groupBy(shown.values(), (up) => up.filter((name) => !isShownReplica(name)).key()).values()];
    const twins = targets.filter(({ length }) => length > 1);
    if (2 * twins.length <= targets.length) return;
    const values = advice.valuesOf(twins.flat().map((up) => up.filter((name) => isShownReplica(name))));
    const undecided = new Map([...values].filter(([name]) => !this.#isDecided(name, 'import')));
    const what = (differing: advice.DifferingValues): string =>
      `the source has each target with ${advice.labelsText(differing)}`;
    if (undecided.size > 0)
      throw advice.refusal(`${what(undecided)}, so sums would double`, advice.adviceForReplicas(undecided));
    this.warnings.add(`${what(values)}, so a sum counts each`);
  }

  async #find(set: ExampleSet, examples: readonly Example[]): Promise<Finding[]> {
    const { node, clock } = this.#terms;
    const hidden = this.#hidden;
    if (examples.length === 0) return [];
    const selectors = new Set(examples.map(({ labels }) => relativesOf(hidden.removeFrom(labels), hidden)));
    const listed = (await listSeries(node, [...selectors], clock)).map((labels) => hidden.removeFrom(labels));
    const byMetric = Map.groupBy(listed, ({ metricName }) => metricName);
    const findings = examples.map((example) => {
      const shown = hidden.removeFrom(example.labels);
      const relatives = byMetric.get(shown.metricName) ?? [];
      const conflicts = relatives.flatMap((stored) => conflictsOf(shown, stored, hidden));
      return { example, conflicts, isExact: relatives.some((stored) => stored.equals(shown)) };
    });
    const doubtful = findings.flatMap(({ isExact, conflicts }) =>
      isExact ? conflicts.map(({ stored }) => stored) : [],
    );
    const inSource = new Set<Labels>();
    for (const each of doubtful.length > 0 ? this.#sets : [])
      for (const labels of await each.among(doubtful)) inSource.add(labels);
    const confirmed: Finding[] = [];
    for (const { example, isExact, conflicts } of findings) {
      const standing: Conflict[] = [];
      for (const conflict of conflicts) {
        const needsOverlap =
          isExact ||
          conflict.kind === 'otlp' ||
          conflicts.some((each) => each.stored === conflict.stored && each.kind === 'otlp') ||
          isOldSpelling(conflict);
        if (inSource.has(conflict.stored) || (needsOverlap && !(await this.#overlaps(set, example, conflict.stored))))
          continue;
        standing.push(conflict);
      }
      if (isExact || standing.length > 0) confirmed.push({ example, isExact, conflicts: standing });
    }
    return confirmed;
  }

  /** The times of each copy of a series. `shown`: as queries show it. */
  async #copiesOf(
    shown: Labels,
    range: SourceRange,
  ): Promise<{ readonly labels: Labels; readonly timesMs: number[] }[]> {
    const { node, clock } = this.#terms;
    const matchers = [...equalTo(shown.without(...this.#hidden.names)), ...asStored];
    const response = await readFromNode(node, wrapSnappy(encodeReadRequest([{ ...range, matchers }])), clock);
    return [...seriesInReadResponse(unwrapSnappy(response, Infinity))].flatMap((series) => {
      const timesMs: number[] = [];
      visitSamples(series, 1, (timeMs, value) => value !== 'stale' && timesMs.push(timeMs));
      return timesMs.length > 0 && this.#hidden.removeFrom(series.labels).equals(shown)
        ? { labels: series.labels, timesMs }
        : [];
    });
  }

  async #newestOf(set: ExampleSet, example: Example): Promise<readonly number[]> {
    return (await set.timesOf(example)).slice(-timesMax);
  }

  /** Whether the node has samples of `stored` in the newest time of the example. */
  async #overlaps(set: ExampleSet, example: Example, stored: Labels): Promise<boolean> {
    const [range] = rangeOfTimes(await this.#newestOf(set, example));
    return range !== undefined && (await this.#copiesOf(stored, range)).length > 0;
  }

  async #judge(set: ExampleSet, findings: readonly Finding[]): Promise<void> {
    const all = findings.flatMap((finding) => finding.conflicts.map((conflict) => ({ ...conflict, finding })));
    const isDecided = ({ kind, side, differing }: Conflict): boolean =>
      kind !== 'spelling' && differing.entries().every(([name]) => this.#isDecided(name, side));
    const { decided = [], open = [] } = Object.groupBy(all, (conflict) => (isDecided(conflict) ? 'decided' : 'open'));
    for (const conflicts of [open, decided]) {
      if (2 * new Set(conflicts.map(({ finding }) => finding)).size <= findings.length) continue;
      const alike = Map.groupBy(
        conflicts,
        ({ kind, side, differing }) => `${kind} ${side} ${differing.entries().map(([name]) => name)}`,
      );
      const common = alike.values().reduce((most, each) => (each.length > most.length ? each : most));
      const { kind, side } = common[0] as Conflict;
      const values = advice.valuesOf(common.map(({ differing }) => differing));
      const exact = common.filter(({ finding }) => finding.isExact);
      if (conflicts === decided) {
        const earlier = await this.#earlierImport(
          set,
          exact.map(({ stored }) => stored),
          values,
        );
        this.warnings.add(
          [`${advice.finding(side, values)}, so a sum over both counts both`, ...earlier]
            .join('.\n')
            .replace(/\.$/, ''),
        );
        continue;
      }
      const undecided = new Map([...values].filter(([name]) => kind === 'spelling' || !this.#isDecided(name, side)));
      const earlier = await this.#earlierImport(
        set,
        exact.map(({ finding }) => this.#hidden.removeFrom(finding.example.labels)),
        values,
      );
      throw advice.refusal(`${advice.finding(side, undecided)}, so sums would double`, [
        ...this.#adviceFor(set, kind, side, undecided),
        ...earlier,
      ]);
    }
  }

  #adviceFor(
    { origin }: ExampleSet,
    kind: Conflict['kind'],
    side: Conflict['side'],
    values: advice.DifferingValues,
  ): string[] {
    if (kind === 'spelling') return advice.adviceForSpelling(values, origin);
    if (kind === 'replica' && !values.keys().some((name) => this.#removed.includes(name)))
      return advice.adviceForReplicas(values);
    if (side === 'node') return advice.adviceToAdd(values, this.#removed);
    return advice.adviceToLeaveOut(
      values,
      origin,
      this.#sets.map((each) => each.origin),
    );
  }

  /** The delete of series that only an earlier import can have brought. A series with samples newer than the source has a sender. */
  async #earlierImport(
    set: ExampleSet,
    shown: readonly Labels[],
    differing: advice.DifferingValues,
  ): Promise<string[]> {
    if (shown.length === 0) return [];
    const { node, clock } = this.#terms;
    const range = await set.range();
    // The source can't restore the copy of another server.
    const isOwnCopy = (copy: Labels, labels: Labels): boolean =>
      this.#hidden.removeFrom(copy).equals(labels) &&
      set.examples.some((example) => this.#hidden.compareServers(copy, example.labels) === 0);
    const copies: Labels[] = [];
    for (const labels of new Map(shown.map((each) => [each.key(), each])).values()) {
      const query = `count_over_time({${equalTo(labels)}}[${Math.max(1, Math.ceil(clock.nowMs() + hourMs - range.endMs))}ms])`;
      const newer = await queryNode(node, query, Math.max(range.endMs + 1, Math.ceil(clock.nowMs() + hourMs)), clock);
      if (newer.some((row) => row.labels.equals(labels.without(metricNameLabel)))) return [];
      const selector = `{${[...equalTo(labels.without(...this.#hidden.names)), ...asStored]}}`;
      copies.push(...(await listSeries(node, [selector], clock)).filter((copy) => isOwnCopy(copy, labels)));
    }
    if (copies.length === 0) return [];
    // Series without a job have nothing else in common with their source.
    const ofSource = copies.every((copy) => copy.has('job')) ? ['job'] : ['job', metricNameLabel];
    const isOfBounds = differing.has('le') || differing.has('quantile');
    const names = [
      ...ofSource,
      ...advice.namesIn(set.origin),
      ...this.#hidden.names,
      ...(isOfBounds ? [] : differing.keys()),
    ];
    const ofBounds = isOfBounds ? [...differing.keys()].map((name) => new Matcher(name, '=~', String.raw`-?\d+`)) : [];
    return [
      'An earlier import seems to have stored them with the wrong labels. To replace it, delete it, and import again:',
      ...advice.deleteAdvice([...advice.selectorOf(copies, names), ...ofBounds], range),
    ];
  }

  /** One example suffices, because a flag would mark every imported series, and so the only remedy is to end earlier. */
  async #demandNoOtlp(set: ExampleSet, findings: readonly Finding[]): Promise<void> {
    const conflicts = findings.flatMap((finding) => finding.conflicts.filter(({ kind }) => kind === 'otlp'));
    if (conflicts.length === 0) return;
    const { node, clock } = this.#terms;
    const { side } = conflicts[0] as Conflict;
    const values = advice.valuesOf(conflicts.flatMap((conflict) => (conflict.side === side ? conflict.differing : [])));
    const stored = conflicts.map((conflict) => conflict.stored);
    const range = await set.range();
    const ofJobs = advice.selectorOf(stored, [metricNameLabel, 'job', temporalityLabel]);
    const ofInstances = values.has('instance')
      ? [new Matcher('instance', '=~', side === 'node' ? derivedInstancePattern : '')]
      : [];
    // Two metrics could otherwise give one set of labels, which is an error.
    const queries = [...new Set(stored.map(({ metricName }) => metricName))].map((metric) => {
      const selector = `{${[new Matcher(metricNameLabel, '=', metric), ...ofJobs, ...ofInstances]}}`;
      return `min(ts_of_first_over_time(${selector}[${range.endMs + 1 - range.startMs}ms]))`;
    });
    let firstMs = range.endMs;
    for (const query of queries)
      for (const { value } of await queryNode(node, query, range.endMs, clock))
        firstMs = Math.min(firstMs, Math.round(value * secondMs));
    const remedies = [`End the import before OTLP's samples begin: add --end=${advice.exactTimeText(firstMs - 1)}.`];
    if (values.has('instance') && side === 'node')
      remedies.push(
        'For the labels that Prometheus gives, set timbala.derive_otlp_instance: false before the first sample arrives.',
      );
    throw advice.refusal(`${advice.finding(side, values)} for the same time, so sums would double`, remedies);
  }

  /** Under one set of stored labels, two scrapers' samples would mix. One that has only sent these very samples may fill its gaps. */
  async #demandSameMoments(set: ExampleSet, findings: readonly Finding[]): Promise<void> {
    const verdicts: boolean[] = [];
    for (const { example, isExact } of findings) {
      if (!isExact || example.class !== 'up') continue;
      const ours = await this.#newestOf(set, example);
      const [range] = rangeOfTimes(ours);
      const copies = range ? await this.#copiesOf(this.#hidden.removeFrom(example.labels), range) : [];
      const theirs = new Set(copies.find(({ labels }) => labels.equals(example.labels))?.timesMs);
      if (theirs.size > 0) verdicts.push(2 * theirs.difference(new Set(ours)).size > theirs.size);
    }
    if (2 * verdicts.filter(Boolean).length > verdicts.length)
      throw advice.refusal(
        'the node has scrapes of these targets at other moments of the same time, so counts would double',
        advice.adviceForMoments,
      );
  }

  /** The result may also be true if they only lie near the range. */
  async mayHaveDerived(origin: ImportOrigin, { startMs, endMs }: SourceRange): Promise<boolean> {
    const area = [...areaOf({ ...origin, isDerived: true }), derivedCopy];
    return !(await areEmptyAreas(this.#terms.node, [area], {
      startMs: hourStartOf(startMs),
      endMs: hourStartOf(endMs) + hourMs,
    }));
  }

  /** Invented times must not meet true ones, or counters would seem to fall. `restorable`: what the source has, by default the set. */
  async demandNoDerived(set: ExampleSet, restorable?: SourceRange, examples = set.examples): Promise<void> {
    if (!(await this.mayHaveDerived(set.origin, { startMs: 0, endMs: this.#terms.clock.nowMs() }))) return;
    const met: Labels[] = [];
    for (const example of examples) {
      if (example.labels.get(ownReplicaLabel) === derivedReplica) continue;
      const timesMs = await set.timesOf(example);
      const hours = new Set(timesMs.map(hourStartOf));
      for (const { startMs, endMs } of rangeOfTimes(timesMs)) {
        const range = { startMs: hourStartOf(startMs), endMs: hourStartOf(endMs) + hourMs - 1 };
        for (const copy of await this.#copiesOf(this.#hidden.removeFrom(example.labels), range))
          if (
            copy.labels.get(ownReplicaLabel) === derivedReplica &&
            copy.timesMs.some((timeMs) => hours.has(hourStartOf(timeMs)))
          )
            met.push(copy.labels);
      }
    }
    if (met.length === 0) return;
    const { startMs, endMs } = restorable ?? (await set.range());
    const names = [...advice.namesIn(set.origin), ...this.#hidden.names];
    const lines = [
      'the node has samples for these hours that were made of downsampled blocks. Raw samples beside them would give counters false ' +
        'resets, so these were not sent. Delete the downsampled ones, repeat this import, and then import their bucket again:',
      ...advice.deleteAdvice(advice.selectorOf(met, names), {
        startMs: hourStartOf(startMs),
        endMs: hourStartOf(endMs) + hourMs - 1,
      }),
    ];
    throw new ImportRefusal(lines);
  }
}

/** No flag spells a bound as Prometheus 2 does. So such a history may continue the node's series, if it does not overlap them. */
const isOldSpelling = ({ kind, differing }: Conflict): boolean =>
  kind === 'spelling' && differing.entries().some(([, value]) => boundText(value) !== value);
