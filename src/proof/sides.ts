// The two sides of a proof, and how to ask them about a metric of any size. The *foreign* side is a Prometheus, Thanos, Mimir or
// VictoriaMetrics. It gets only the credentials in its own URL.
import { parse } from 'yaml';
import { nodeAt, tenantNode } from '../client/index.ts';
import { Labels, Matcher, metricNameLabel, nameMatcher, ownJob, patternOf } from '../model/index.ts';
import { ReplicaLabels } from '../promql/index.ts';
import { parseDuration } from '../promql/numbers/index.ts';
import { SeriesPairing, patternLengthMax } from './counterparts.ts';
import { type Interval, selectorOf, Side, Unanswered } from './side.ts';

export interface SideAddresses {
  readonly foreignAddress: string;
  readonly httpAddress: string;
  readonly tenant?: string | undefined;
  /** These matchers narrow the proof. */
  readonly matchers: readonly Matcher[];
}

/** Some series of one metric, in some time. */
export interface MetricSlice extends Interval {
  readonly metric: string;
  readonly foreign: readonly Matcher[];
  readonly timbala: readonly Matcher[];
}

type Flags = Readonly<Record<string, string>>;

const notOwn = new Matcher('job', '!=', ownJob);
/** These matchers show every copy, and keep the proof from marking all metrics as used. */
const inTimbala = [new Matcher('__replica__', '=~', '.*'), new Matcher('__ignore_usage__', '=', '')];
const dividingNames = ['job', 'instance', 'namespace'];
const partsCount = 8;

const listIn = (flag = ''): string[] => flag.match(/[^\s,]+/g) ?? [];

/** At least two groups, and more if a pattern would be too long. */
function groupsOf(values: readonly string[]): string[][] {
  const groups: string[][] = [];
  let length = Infinity;
  for (const value of values) {
    length += value.length + 1;
    if (length > 2 * patternLengthMax || groups.at(-1)?.length === Math.ceil(values.length / partsCount)) {
      groups.push([]);
      length = value.length;
    }
    groups.at(-1)?.push(value);
  }
  return groups;
}

export class ProofSides {
  readonly foreign: Side;
  readonly timbala: Side;
  readonly pairing: SeriesPairing;
  readonly hasDownsampling: boolean;
  /** Timbala's. Infinity if it does not tell, as to the user of a tenant. */
  readonly retentionMs: number;
  readonly #matchers: readonly Matcher[];
  /** A selector that was too large for one day is not tried on the next. */
  readonly #tooLarge = new Set<string>();

  private constructor(
    found: Pick<ProofSides, 'foreign' | 'timbala' | 'pairing' | 'hasDownsampling' | 'retentionMs'>,
    matchers: readonly Matcher[],
  ) {
    this.foreign = found.foreign;
    this.timbala = found.timbala;
    this.pairing = found.pairing;
    this.hasDownsampling = found.hasDownsampling;
    this.retentionMs = found.retentionMs;
    this.#matchers = matchers;
  }

  /** Throws COMPARE_INCOMPLETE, CLUSTER_NOT_REACHED and TENANT_REFUSED. */
  static async open(addresses: SideAddresses, signal: AbortSignal): Promise<ProofSides> {
    const node = nodeAt(addresses.foreignAddress, {});
    const tenant = new URLSearchParams(addresses.foreignAddress.split('?')[1]).get('tenant');
    const remedy = 'put NAME:PASSWORD@, ?token_file=FILE or ?tenant=NAME into the URL of --prometheus';
    const foreign = new Side(
      { ...node, localAdmin: undefined, headers: tenant ? { 'x-scope-orgid': tenant } : {} },
      signal,
      remedy,
    );
    const timbala = new Side(await tenantNode(addresses), signal, 'give --key-file, or a token with the role read');
    for (const side of [foreign, timbala]) await side.ask('query', { query: '1' });
    const flags = await timbala.askIfKnown<Flags>('status/flags');
    const config = await foreign.askIfKnown<{ yaml?: string }>('status/config');
    const pairing = new SeriesPairing({
      replicaLabels: ReplicaLabels.withPods(listIn(flags?.['replica-labels'])),
      foreignReplicaNames: listIn((await foreign.askIfKnown<Flags>('status/flags'))?.['query.replica-label']),
      externalLabels: Labels.of(parse(config?.yaml ?? '', { schema: 'failsafe' })?.global?.external_labels ?? {}),
    });
    // Only a server that knows this parameter refuses an invalid value.
    const hasDownsampling = !(await foreign.askIfKnown('query', { query: '1', max_source_resolution: 'invalid' }));
    const retentionMs = parseDuration(flags?.['storage.tsdb.retention.time'] ?? '0s') || Infinity;
    return new ProofSides({ foreign, timbala, pairing, hasDownsampling, retentionMs }, addresses.matchers);
  }

  /** The foreign side's metrics. It may name some that have no sample in the interval. */
  async metrics(interval: Interval): Promise<MetricSlice[]> {
    const given = this.#matchers;
    const selecting = given.every(({ matchesEmpty }) => matchesEmpty) ? [] : given;
    const names = await this.foreign.labelValues(metricNameLabel, selecting, interval);
    // Timbala may lack a label of the selector, or spell its value differently.
    const excluding = given.filter(({ name, matchesEmpty }) => matchesEmpty && this.pairing.isComparable(name));
    const ofSeries = given.filter(({ name }) => name !== metricNameLabel);
    return names
      .filter((metric) => given.every((each) => each.name !== metricNameLabel || each.matches(metric)))
      .map((metric) => ({
        ...interval,
        metric,
        foreign: [nameMatcher(metric), notOwn, ...ofSeries],
        timbala: [nameMatcher(metric), notOwn, ...excluding, ...inTimbala],
      }));
  }

  /**
   * The first result of `ask` that is defined. A slice that is too large for a side is divided by its targets, and then in time, at
   * multiples of `stepMs`. Throws Unanswered if a slice fails that can't be divided.
   */
  async firstIn<Result>(
    slice: MetricSlice,
    stepMs: number,
    ask: (slice: MetricSlice) => Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    const key = `${selectorOf(slice.foreign)} ${slice.endMs - slice.startMs} ${stepMs}`;
    let parts = this.#tooLarge.has(key) ? await this.#partsOf(slice, stepMs) : [];
    try {
      if (parts.length === 0) return await ask(slice);
    } catch (error) {
      if (!(error instanceof Unanswered && error.mayBeTooLarge)) throw error;
      parts = await this.#partsOf(slice, stepMs);
      if (parts.length === 0) throw error;
      this.#tooLarge.add(key);
    }
    for (const part of parts) {
      const result = await this.firstIn(part, stepMs, ask);
      if (result !== undefined) return result;
    }
    return undefined;
  }

  /** Together they select all that the slice does. None if it can't be divided. */
  async #partsOf(slice: MetricSlice, stepMs: number): Promise<MetricSlice[]> {
    for (const name of dividingNames) {
      const listed = await this.foreign.labelValues(name, slice.foreign, slice).catch((error: unknown) => {
        // A server may refuse this list too, until the time is short enough.
        if (error instanceof Unanswered && error.isRefusal) return [];
        throw error;
      });
      // Some servers ignore the selector of this request.
      const isSelected = (value: string) => slice.foreign.every((each) => each.name !== name || each.matches(value));
      const values = listed.filter(isSelected);
      if (values.length < 2) continue;
      return [...groupsOf(values), ...(isSelected('') ? [['']] : [])].map((group) => {
        const matcher = new Matcher(name, '=~', patternOf(group));
        return { ...slice, foreign: [...slice.foreign, matcher], timbala: [...slice.timbala, matcher] };
      });
    }
    const middleMs = slice.startMs + Math.floor((slice.endMs - slice.startMs) / stepMs / 2) * stepMs;
    if (!(middleMs > slice.startMs)) return [];
    return [
      { ...slice, endMs: middleMs },
      { ...slice, startMs: middleMs },
    ];
  }
}
