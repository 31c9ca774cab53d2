// The section `global` as queries and clients see it. It has three sources, of which the earlier wins: the flags, the node's own settings,
// and the Prometheus object of an Operator.
import { minuteMs, reportIfBug, secondMs } from '../../base/index.ts';
import { type DocumentSet, globalName } from '../../documents/index.ts';
import { Labels } from '../../model/index.ts';
import type { NodeConfig } from './config.ts';

/** In milliseconds. As in Prometheus, 0 means that one is not set. */
export type GlobalIntervals = Readonly<Record<'scrape_interval' | 'scrape_timeout' | 'evaluation_interval', number>>;

interface GeneratedGlobals {
  readonly intervals: GlobalIntervals;
  readonly externalLabels: Labels['pairs'];
}

type Flags = Pick<NodeConfig, 'given' | 'evaluationIntervalMs' | 'replicaLabels'>;

/** A node without global settings loads no parser. */
const loadSettings = () => import('../../rules/settings/index.ts');

/** Undefined if a later release has written it. The rules worker reports that. */
const parsed = (text: string) =>
  loadSettings()
    .then(({ parseGlobalKeys }) => parseGlobalKeys(text, globalName))
    .catch(reportIfBug);

export class NodeGlobals {
  readonly #flags: Flags;
  readonly #documents: DocumentSet;
  readonly #listeners: (() => void)[] = [];
  #generated: GeneratedGlobals | undefined;
  /** Every query needs the document, so it is parsed only when it has changed. */
  #parsed: { readonly text: string; readonly keys: ReturnType<typeof parsed> } | undefined;

  constructor(flags: Flags, documents: DocumentSet) {
    this.#flags = flags;
    this.#documents = documents;
  }

  addGenerated(generated: GeneratedGlobals | undefined): void {
    this.#generated = generated;
    for (const listener of this.#listeners) listener();
  }

  /** It may also be called when nothing has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
    this.#documents.onChange(listener);
  }

  /** The step of subqueries that name none. */
  async subqueryStepMs(): Promise<number> {
    const { given, evaluationIntervalMs } = this.#flags;
    if (given['evaluation-interval'] !== undefined) return evaluationIntervalMs;
    return (await this.intervals(undefined)).evaluation_interval;
  }

  async #stored() {
    const text = this.#documents.get(globalName)?.text;
    if (!text) return undefined;
    if (text !== this.#parsed?.text) this.#parsed = { text, keys: parsed(text) };
    return this.#parsed.keys;
  }

  /** The external labels that scraped series can get. Those of an Operator are never stored. */
  async storableLabels(omitsLikely?: boolean): Promise<Labels> {
    const labels = Labels.of((await this.#stored())?.external_labels ?? []);
    return (await loadSettings()).storedLabelsOf(labels, this.#flags.replicaLabels, omitsLikely);
  }

  /** The offset of rules whose group sets none. `isShort`: as of UsualOffset. */
  async ruleOffset(isShort: boolean): Promise<{ readonly durationMs: number; readonly isGiven: boolean }> {
    const givenMs = (await this.#stored())?.rule_query_offset;
    const { queryOffsetMs } = (await loadSettings()).parseGlobal('', globalName, isShort);
    return { durationMs: givenMs ?? queryOffsetMs, isGiven: givenMs !== undefined };
  }

  /** The labels that alerts get. */
  async externalLabels(): Promise<Labels> {
    const generated = new Labels(this.#generated?.externalLabels ?? []);
    return Labels.of([...generated.entries(), ...((await this.#stored())?.external_labels ?? [])]);
  }

  /** Any member answers for the whole cluster, so federated series get no replica label. */
  async federatedLabels(): Promise<Labels> {
    const labels = await this.externalLabels();
    return labels.size === 0 ? labels : (await loadSettings()).storedLabelsOf(labels, this.#flags.replicaLabels);
  }

  /** Fills in the defaults. `ofFile`: the intervals of scrapes in the node's own file, which no document has. */
  async intervals(ofFile: Partial<GlobalIntervals> | undefined): Promise<GlobalIntervals> {
    const own = { ...ofFile, ...(await this.#stored()) };
    const given = (key: keyof GlobalIntervals): number | undefined => own[key] || this.#generated?.intervals[key];
    const scrapeMs = given('scrape_interval') || minuteMs;
    return {
      scrape_interval: scrapeMs,
      scrape_timeout: Math.min(given('scrape_timeout') || 10 * secondMs, scrapeMs),
      evaluation_interval: given('evaluation_interval') || minuteMs,
    };
  }
}
