// Whether scraped series get the external labels, if the file does not say. Prometheus's own series lack them, so its rules and dashboards
// expect that. But a cluster that already has series with these labels must continue them. It looks once, before it first scrapes with
// external labels, and keeps its choice as a fact. So later pushes and imports change no series.
//
// The history of a pair lacks the replica label that its servers' file has, so the look is repeated without labels of such names.
import { errorMessage, reportIfBug, secondMs } from '../../base/index.ts';
import { type DocumentSet, type Fact, factChange, globalName, hasFact } from '../../documents/index.ts';
import { type Labels, replicaLabelName } from '../../model/index.ts';
import { type Clock, type Log, StartGrace, type Timer } from '../../ports/index.ts';

export interface LabelChoiceOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly documents: DocumentSet;
  /** The labels that scraped series would get. */
  storableLabels(omitsReplicaLabels?: boolean): Promise<Labels>;
  /** Whether any tenant has a series with all these labels, at any time. */
  hasSeries(labels: Labels): Promise<boolean>;
  /** As in DocumentSpread. */
  spread(change: () => Promise<void>): Promise<void>;
}

export class LabelChoice {
  /** Why the last look has failed. */
  hindrance = '';
  readonly #options: LabelChoiceOptions;
  readonly #onChoice: () => void;
  /** The last text of `global` that had no labels to choose about. */
  #plainText = '';
  #isLooking = false;
  #retry: Timer | 'stopped' | undefined;
  #grace: StartGrace | undefined;

  constructor(options: LabelChoiceOptions, onChoice: () => void) {
    this.#options = options;
    this.#onChoice = onChoice;
  }

  get #text(): string {
    return this.#options.documents.get(globalName)?.text ?? '';
  }

  get #fact(): boolean | undefined {
    const { documents } = this.#options;
    if (hasFact(documents, 'external-labels-stored')) return true;
    return hasFact(documents, 'external-labels-omitted') ? false : undefined;
  }

  get omitsReplicaLabels(): boolean {
    return hasFact(this.#options.documents, 'replica-labels-omitted');
  }

  /** Why the cluster has chosen so. Undefined if it has not. */
  get reason(): string | undefined {
    if (this.#fact === undefined) return undefined;
    const found = this.#fact ? 'had series with these labels' : 'had no series with all external labels';
    return `the cluster ${found} when it first scraped${this.omitsReplicaLabels ? ', but none with the replica label' : ''}`;
  }

  /** Undefined: it is being found out, and `onChoice` follows. */
  stores(): boolean | undefined {
    const choice = this.#fact ?? (this.#text === this.#plainText ? false : undefined);
    if (choice === undefined && !this.#isLooking) void this.#look();
    return choice;
  }

  async #look(): Promise<void> {
    const { clock, log, documents, storableLabels, spread } = this.#options;
    const text = this.#text;
    const end = (): void => {
      this.#isLooking = false;
      this.#onChoice();
    };
    this.#isLooking = true;
    try {
      const labels = await storableLabels();
      if (labels.size === 0) this.#plainText = text;
      else {
        const facts = await this.#factsFor(labels);
        // Another member may have chosen meanwhile, and the series that were found may be its first scrapes.
        await spread(() => documents.change(() => (this.#fact === undefined ? facts.map(factChange) : [])));
        log.info('external-labels-chosen', { areStored: this.#fact === true });
      }
      end();
    } catch (error) {
      reportIfBug(error);
      if (this.#retry === 'stopped') return;
      this.hindrance = errorMessage(error);
      const level = (this.#grace ??= new StartGrace(clock)).newLevel();
      if (level) log[level]('external-labels-not-chosen', { reason: this.hindrance });
      this.#retry = clock.setTimer(secondMs, end);
    }
  }

  async #factsFor(labels: Labels): Promise<Fact[]> {
    const { hasSeries } = this.#options;
    if (await hasSeries(labels)) return ['external-labels-stored'];
    const shared = labels.filter((name) => !replicaLabelName.test(name));
    const mayOmit = shared.size > 0 && shared.size < labels.size;
    // In this order, no member stores the replica label for a moment.
    return mayOmit && (await hasSeries(shared))
      ? ['replica-labels-omitted', 'external-labels-stored']
      : ['external-labels-omitted'];
  }

  stop(): void {
    if (this.#retry !== 'stopped') this.#retry?.cancel();
    this.#retry = 'stopped';
  }
}
