// Scraping on one node: follows the jobs and their discoveries, and keeps a run for each target.
import { isDeepStrictEqual } from 'node:util';
import { reportIfBug, secondMs } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { sleep } from '../ports/index.ts';
import type { ScrapePorts } from './contracts.ts';
import { Discoveries, DiscoveryMemory, WorkPacer } from '../targets/discovery/index.ts';
import { ScrapeOutbox } from './outbox.ts';
import { ScrapePool } from './pool.ts';
import { ScrapeReader } from './reading/scrape-reader.ts';
import { SharedRoom } from './reading/room.ts';
import type { ScrapeJob } from './settings/index.ts';
import { ScrapeTeam } from './sharing/team.ts';
import { StoredScrapes } from './stored-scrapes.ts';
import { TargetTexts } from './target-json.ts';
import { type RunContext, TargetRun } from './target-run.ts';
import { PreparedJob, type ScrapeTarget } from './target.ts';
import { ScrapeWatch } from './watch.ts';

/** Of `ScrapePorts.memoryBytes`, at most. Answers get what the others do not use. A scrape is compressed above `plainBatch`. */
const shares = { layouts: 0.3, outbox: 0.2, metadata: 0.05, plainBatch: 0.02 };
/** How long a node that stops waits for its scrapes: the usual scrape_timeout. */
const stopMsMax = 10 * secondMs;

const seriesKeyOf = ({ tenant, storedLabels }: ScrapeTarget): string => `${tenant} ${storedLabels.key()}`;

/** Its place does not count: a job that is inserted moves all that follow. */
const isSameJob = (a: ScrapeJob, b: ScrapeJob): boolean => a === b || isDeepStrictEqual(a, { ...b, places: a.places });

function markTwinsInJob(twins: readonly TargetRun[]): void {
  if (twins.length === 1) return;
  const living = twins.filter(({ isGone }) => !isGone);
  for (const ofJob of Map.groupBy(living, ({ target }) => target.job).values())
    for (const run of ofJob) run.hasTwinInJob = ofJob.length > 1;
}

export class Scraper {
  /** By the name of the job. */
  readonly pools = new Map<string, ScrapePool>();
  /** By id; also those of targets that have just gone. */
  readonly runs = new Map<string, TargetRun>();
  readonly context: RunContext;
  readonly watch: ScrapeWatch;
  readonly memory: DiscoveryMemory;
  readonly targetTexts: TargetTexts;
  jobsBuiltCount = 0;
  readonly #ports: ScrapePorts;
  readonly #pacer: WorkPacer;
  readonly #discoveries: Discoveries;
  #jobs: readonly ScrapeJob[] = [];
  #externalLabels = Labels.empty;
  #bySeries = new Map<string, TargetRun[]>();
  #updated: Promise<void>;
  #isUpdateDue = false;

  constructor(ports: ScrapePorts) {
    const { clock, memoryBytes } = ports;
    this.#ports = ports;
    this.#pacer = new WorkPacer(clock);
    this.memory = new DiscoveryMemory(ports.discoveryBytes);
    this.targetTexts = new TargetTexts(clock);
    this.#discoveries = new Discoveries({
      ...ports,
      pacer: this.#pacer,
      memory: this.memory,
      onChange: () => void this.#updateSoon(),
      onFailure: (reason) => ports.log.warn('targets-not-discovered', { reason }),
    });
    const team = new ScrapeTeam(ports, {
      brief: () => ({
        jobs: this.context.isStopping ? [] : Array.from(this.pools, ([name, { digest }]) => [name, digest]),
        dates: this.watch.dates,
      }),
      onNote: (from, id, note) => this.runs.get(id)?.duty.hear(from, note),
      hasTarget: (id) => this.runs.get(id)?.isGone === false,
      onTopology: () => void this.#updateSoon(),
    });
    const outbox = new ScrapeOutbox(ports, shares.outbox * memoryBytes);
    const layouts = new SharedRoom(() => shares.layouts * memoryBytes, 'the series of targets');
    const answers = new SharedRoom(
      () => (1 - shares.metadata) * memoryBytes - layouts.usedBytes - outbox.waitingBytes,
      'answers',
    );
    this.context = {
      clock,
      team,
      reader: new ScrapeReader(ports, this.#pacer, {
        metadata: shares.metadata * memoryBytes,
        plainBatch: shares.plainBatch * memoryBytes,
      }),
      outbox,
      stored: new StoredScrapes(ports, this.#pacer),
      rooms: { answers, layouts },
      counts: { up: 0, down: 0, missed: 0, takeovers: 0, samples: 0, underWay: 0, ending: 0 },
      isStopping: false,
      twinsOf: (own) =>
        (this.#bySeries.get(seriesKeyOf(own.target)) ?? []).filter(
          (run) => run !== own && this.runs.get(run.target.id) === run,
        ),
    };
    this.watch = new ScrapeWatch(this, ports);
    this.#updated = team.look();
  }

  /** Resolves when the fixed targets of these jobs have runs. Unchanged targets keep their slots and layouts. */
  follow(jobs: readonly ScrapeJob[], externalLabels: Labels): Promise<void> {
    this.#jobs = jobs;
    this.#externalLabels = externalLabels;
    return this.#updateSoon();
  }

  /** A message of another member. */
  hear(from: string, text: string): void {
    this.context.team.hear(from, text);
  }

  #updateSoon(): Promise<void> {
    if (!this.#isUpdateDue) this.#updated = this.#updated.catch(reportIfBug).then(() => this.#update());
    this.#isUpdateDue = true;
    return this.#updated;
  }

  async #update(): Promise<void> {
    this.#isUpdateDue = false;
    if (this.context.isStopping) return;
    const { team } = this.context;
    const around = { externalLabels: this.#externalLabels, ownHost: team.ownHost };
    const pools = this.#jobs.map((settings) => {
      const before = this.pools.get(settings.job_name);
      if (before && isSameJob(before.job.settings, settings) && isDeepStrictEqual(before.job.around, around)) {
        before.job.settings = settings;
        return before;
      }
      this.jobsBuiltCount++;
      return new ScrapePool(
        new PreparedJob(settings, around, this.#ports),
        this.#discoveries.sourcesOf(settings, settings.path),
        before,
        this.memory,
      );
    });
    this.#discoveries.keepOnly(pools.flatMap(({ sources }) => sources));
    const names = new Set(pools.map(({ job }) => job.name));
    for (const name of this.pools.keys()) if (!names.has(name)) this.memory.set(name, 0);
    await this.#pacer.run(ScrapePool.update(pools));
    if (this.context.isStopping) return;
    this.pools.clear();
    const known = new Set(this.runs.values().filter(({ isGone }) => !isGone));
    for (const run of known) run.isGone = true;
    for (const pool of pools) {
      this.pools.set(pool.job.name, pool);
      const { refusal } = pool;
      for (const target of pool.targets.values())
        Object.assign(this.runs.get(target.id) ?? this.#start(target), {
          target,
          refusal: refusal || target.mistake,
          isGone: false,
          hasTwinInJob: false,
        });
    }
    this.#bySeries = Map.groupBy(this.runs.values(), ({ target }) => seriesKeyOf(target));
    for (const twins of this.#bySeries.values()) markTwinsInJob(twins);
    for (const run of this.runs.values()) if (!run.isGone && !known.has(run)) run.noteFound();
    team.announce(this.runs.values().reduce((shortest, { target }) => Math.min(shortest, target.intervalMs), Infinity));
  }

  #start(target: ScrapeTarget): TargetRun {
    const run = new TargetRun(target, this.context);
    this.runs.set(target.id, run);
    void run.live().then(() => {
      this.runs.delete(target.id);
      // It may have come back in this very moment.
      return run.isGone ? undefined : this.#updateSoon();
    });
    return run;
  }

  /** Hands all targets over as soon as other members can take them. Then it finishes its scrapes, and marks the targets that are gone. */
  async stop(): Promise<void> {
    const { clock, team, counts, outbox } = this.context;
    const longestMs = this.runs.values().reduce((longest, { target }) => Math.max(longest, target.intervalMs), 0);
    const coveringMs = team.coveringMs(longestMs);
    if (coveringMs > 0) await sleep(clock, coveringMs);
    this.context.isStopping = true;
    this.#discoveries.keepOnly([]);
    this.watch.stop();
    team.beat();
    const endMs = clock.monotonicMs() + stopMsMax;
    const waitWhile = async (isBusy: () => boolean): Promise<void> => {
      while (isBusy() && clock.monotonicMs() < endMs) await sleep(clock, 20);
    };
    await waitWhile(() => counts.underWay > 0);
    for (const run of this.runs.values())
      if (run.isGone && team.agreesOnJobOf(run.target, this.pools.get(run.target.job.name)?.digest)) run.endEarly();
    await waitWhile(() => counts.ending > 0 || outbox.isBusy);
    team.stop();
  }
}
