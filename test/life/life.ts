// One life: its sites, how time passes in them, and the checks after each step.
import { dayMs, hourMs, minuteMs, secondMs, SeededRandom } from '../../src/base/index.ts';
import { Archive } from './archive.ts';
import type { Machine } from './machine.ts';
import { absent, type Deletion, Holding, type Sample } from './model.ts';
import { allSeries, ledger, samplesOf, type Series, seriesNamed } from './series.ts';
import type { FileSettings } from './settings.ts';
import { Site, type SitePlan } from './site.ts';
import { Surroundings, Violation } from './surroundings.ts';

export interface Birth {
  readonly seed: number;
  readonly nodesCount: number;
  readonly hasTenants: boolean;
  readonly retentionDays: number;
  readonly settings: FileSettings;
  /** A single node with samples and backups of its own. */
  readonly secondSite: FileSettings | undefined;
}

export const pick = <Item>(random: SeededRandom, items: readonly Item[]): Item =>
  items[random.below(items.length)] as Item;

const firstBirthMs = Date.UTC(2030, 0, 1);
const historyDays = 74;

export class Life {
  readonly around: Surroundings;
  readonly sites: Site[] = [];
  readonly series: readonly Series[];
  readonly deletions: Deletion[] = [];
  /** The first moments of the days that have samples. There are few, because a backup has work for each. */
  readonly daysMs: number[];
  /** A copy of a data directory, by the site that it was made of. */
  readonly copies = new Map<Site, Machine>();
  /** The disk that each site has lost last, in a machine with its address that does not run. */
  readonly lostNodes = new Map<Site, Machine>();
  readonly #birth: Birth;
  readonly #random: SeededRandom;
  #sitesCount = 0;

  constructor(birth: Birth, show: (line: string) => void) {
    this.#birth = birth;
    const random = new SeededRandom(~birth.seed);
    this.#random = random;
    const nowMs = firstBirthMs + random.below((32 * dayMs) / secondMs) * secondMs;
    this.around = new Surroundings(birth.seed, nowMs, show);
    this.series = allSeries.filter(({ tenant }) => birth.hasTenants || tenant === 'default');
    // The short retention of a life ends among the first three.
    const ages = [historyDays + 1, historyDays, historyDays - 1, 1];
    while (ages.length < 8) ages.push(2 + random.below(historyDays - 4));
    this.daysMs = [...new Set(ages)].map((age) => (Math.floor(nowMs / dayMs) - age) * dayMs);
  }

  async begin(): Promise<void> {
    const { nodesCount, hasTenants, retentionDays, settings, secondSite } = this.#birth;
    const plans = [{ nodesCount, settings }, ...(secondSite ? [{ nodesCount: 1, settings: secondSite }] : [])];
    for (const [index, plan] of plans.entries()) {
      const bucket = this.around.newPlace(`s3://old/${index}`);
      const archive = new Archive(this.around, `/mnt/${index}`);
      const site = await this.found({ ...plan, hasTenants, retentionDays, bucket, archive });
      archive.belongTo(site);
      this.sites.push(site);
      // Each site has times of its own.
      const timesMs = this.daysMs.flatMap((startMs) => [3, 11, 22].map((hour) => startMs + (hour + index) * hourMs));
      await this.write(site, this.samplesAt(timesMs, this.series, this.#random), this.#random);
      for (const machine of site.machines) await site.insist(machine, 'POST /internal/flush');
    }
    await this.pass(4 * hourMs);
  }

  /** Starts a site with empty disks. */
  async found(plan: Omit<SitePlan, 'name'>): Promise<Site> {
    const site = new Site(this.around, { ...plan, name: `site${++this.#sitesCount}` });
    await site.startAll();
    return site;
  }

  /** Of two histograms with one timestamp it is not the larger that wins, so their value follows from the time. */
  samplesAt(timesMs: readonly number[], series: readonly Series[], random: SeededRandom): Sample[] {
    return series.flatMap(({ id, kind }) =>
      timesMs.map((timeMs) => {
        const value = kind === 'histogram' ? 1 + (Math.floor(timeMs / hourMs) % 97) : 1 + random.below(1_000_000);
        return { series: id, timeMs, value };
      }),
    );
  }

  write(site: Site, samples: readonly Sample[], random: SeededRandom): Promise<void> {
    return site.expected.storing(Holding.of(samples), async () => {
      await site.write(site.anyNode(random), samples);
      return true;
    });
  }

  /** Each site gets a sample after each leap, because retention follows the senders. */
  async pass(durationMs: number): Promise<void> {
    const leapsCount = Math.min(4, Math.ceil(durationMs / (2 * hourMs)));
    for (let leap = 0; leap < leapsCount; leap++) {
      const fromMs = this.around.nowMs;
      for (const { expected } of this.sites) expected.noteTime(fromMs);
      await this.around.skip(durationMs / leapsCount);
      for (const site of this.sites) {
        site.expected.noteTime(fromMs);
        const nowMs = Math.floor(this.around.nowMs / secondMs) * secondMs;
        await this.write(site, this.samplesAt([nowMs], [seriesNamed('b')], this.#random), this.#random);
        await site.plan.archive.look();
      }
    }
  }

  /** Runs a step, and then checks every site. Undefined from `work`: the step is not possible now. */
  async step(work: () => Promise<string | undefined>): Promise<string | undefined> {
    const beganMs = this.around.nowMs;
    const wereTroubled = new Set(this.sites.filter(({ isTroubled }) => isTroubled));
    const done = await work();
    if (done === undefined) return undefined;
    this.around.show(`=== ${done}`);
    await this.around.wait(3 * secondMs);
    for (const site of this.sites) {
      site.expected.noteTime(beganMs);
      await this.checkAnswers(site, wereTroubled.has(site));
      await this.#checkRecorded(site, beganMs);
      await site.plan.archive.look();
      site.expected.endStep();
    }
    return done;
  }

  /** What retention has hidden may take minutes to come back. A wrong value, or a hole while the bucket fails, counts at once. */
  async checkAnswers(site: Site, wasTroubled = false, machine = site.anyNode(this.#random)): Promise<void> {
    let lack: Violation | undefined;
    const isWhole = async (): Promise<boolean> => {
      lack = undefined;
      for (const { tenant, ...reading } of await site.read(machine)) {
        const asked = ({ series }: { series: string }): boolean => seriesNamed(series).tenant === tenant;
        lack ??= site.expected.judge({ ...reading, asked }, site.isTroubled);
      }
      if (lack?.promise === 'answer' && !site.expected.mayBeReturning) throw lack;
      return lack === undefined;
    };
    // A node looks for the objects of its bucket every few hours.
    if (!(await this.around.soon(isWhole, wasTroubled ? 4 * hourMs : 10 * minuteMs)) && lack) throw lack;
  }

  /** A stored result has no warning, so it must count every sample that the site has not given up. */
  async #checkRecorded(site: Site, beganMs: number): Promise<void> {
    if (!site.settings.hasRules) return;
    const { expected, plan } = site;
    const least = expected.sinceStepBegan.samples
      .only(({ series, timeMs }) => series === ledger.id && timeMs < beganMs)
      .cells.reduce((sum, { values }) => sum + (values.has(absent) ? 0 : Math.min(...values)), 0);
    const range = `${Math.floor((this.around.nowMs - beganMs) / secondMs)}s`;
    const { series } = await site.query(site.anyNode(this.#random), `ledger:sum{site="${plan.name}"}[${range}]`);
    const wrong = series.flatMap(samplesOf).find(({ timeMs, value }) => timeMs > beganMs + secondMs && value < least);
    if (wrong) throw new Violation('answer', `a rule has recorded ${wrong.value}, and the sum is at least ${least}`);
  }
}
