// Whole nodes with a bucket and backups, in virtual time, over the machines of test/life.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { NodeStatusPage, StorageStatusPage } from '../../src/api/index.ts';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import type { ClusterStatusPage } from '../../src/server/cluster/status.ts';
import { Archive } from '../life/archive.ts';
import type { Machine } from '../life/machine.ts';
import type { Sample } from '../life/model.ts';
import type { Place } from '../life/places.ts';
import { allSeries, type Series } from '../life/series.ts';
import type { FileSettings } from '../life/settings.ts';
import { Site } from '../life/site.ts';
import { Surroundings } from '../life/surroundings.ts';

const windowMs = 32 * dayMs;
const nowMs = 690 * windowMs + 10 * dayMs;
/** The starts of three windows that are due for the bucket, the oldest first. */
export const windowsMs = [5, 4, 3].map((age) => (690 - age) * windowMs) as [number, number, number];

export interface Setting extends Partial<FileSettings> {
  readonly nodesCount?: number;
  readonly hasTenants?: boolean;
  readonly sizeBytes?: number;
}

const keyOf = ({ series, timeMs, value }: Sample): string => `${series} ${timeMs} ${value}`;

export class BucketSite {
  readonly around: Surroundings;
  readonly site: Site;
  readonly bucket: Place;
  /** What it must hold. */
  samples: Sample[] = [];
  readonly #random = new SeededRandom(1);

  private constructor(around: Surroundings, { nodesCount = 1, hasTenants = false, sizeBytes, ...file }: Setting) {
    const name = `site${around.places.size}`;
    const settings: FileSettings = { bucket: 'on', hasSchedule: false, hasRules: false, entry: undefined, ...file };
    this.around = around;
    this.bucket = around.newPlace(`s3://old/${name}`);
    const plan = { name, nodesCount, hasTenants, retentionDays: 3650, settings, bucket: this.bucket };
    this.site = new Site(around, { ...plan, archive: new Archive(around, `/mnt/${name}`) });
    this.site.retention = { days: 3650, ...(sizeBytes !== undefined && { sizeBytes }) };
  }

  static async empty(t: TestContext, setting: Setting = {}): Promise<BucketSite> {
    const around = new Surroundings(1, nowMs, process.env['TIMBALA_TEST_SHOW'] ? console.log : () => undefined);
    // The runner keeps every hook until the file ends, and with it all that the hook can reach. A disposed stack reaches no node.
    const ending = new DisposableStack();
    ending.defer(around.enter());
    t.after(ending.dispose.bind(ending));
    const made = new BucketSite(around, setting);
    await made.site.startAll();
    return made;
  }

  /** Two days of each old window have samples of all kinds, and are in a backup. With a bucket they have moved. */
  static async filled(t: TestContext, setting: Setting = {}): Promise<BucketSite> {
    const made = await BucketSite.empty(t, setting);
    await made.write(windowsMs.flatMap((startMs) => [1, 2, 50, 51].map((hour) => startMs + hour * hourMs)));
    await made.settle();
    await made.must('backup', `--to=${made.backups}`, made.at);
    return made;
  }

  /** Another one, in the same time and network. */
  async beside(setting: Setting = {}): Promise<BucketSite> {
    const made = new BucketSite(this.around, setting);
    await made.site.startAll();
    return made;
  }

  get backups(): string {
    return this.site.plan.archive.place.url;
  }

  get address(): string {
    return this.site.addressOf(this.node(0));
  }

  get at(): string {
    return `--http-addr=${this.address}`;
  }

  node(index: number): Machine {
    return this.site.machines[index] ?? assert.fail('no such node');
  }

  async write(timesMs: readonly number[], series: readonly Series[] = allSeries): Promise<Sample[]> {
    const samples = series
      .filter(({ tenant }) => this.site.plan.hasTenants || tenant === 'default')
      .flatMap(({ id }) => timesMs.map((timeMs) => ({ series: id, timeMs, value: 1 + this.#random.below(1e9) })));
    await this.site.write(this.node(0), samples);
    this.samples.push(...samples);
    return samples;
  }

  /** Lets the members compare their samples, and all nodes flush, merge and move them. */
  async settle(): Promise<void> {
    await this.until('the members agree', () => this.isCalm());
    for (const machine of this.site.running)
      for (const action of ['flush', 'compact']) await this.site.ask(machine, `POST /internal/${action}`);
    await this.around.wait(5000);
  }

  async isCalm(): Promise<boolean> {
    if (!this.site.isCluster) return true;
    for (const machine of this.site.running) {
      const { marks, losses = [], fill } = await this.#page<ClusterStatusPage>(machine, 'cluster');
      if (marks?.dueCount !== 0 || fill || losses.some(({ isHealed }) => !isHealed)) return false;
    }
    return true;
  }

  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    assert.ok(await this.around.soon(holds, 30 * minuteMs), what);
  }

  /** Stops all nodes, and starts them without their caches. */
  async restart(): Promise<void> {
    for (const machine of this.site.machines) {
      await machine.stop();
      if (machine.disk.exists('cache')) machine.disk.removeTree('cache');
    }
    await this.site.startAll();
    // A simulated thread can't wait for the node to open its bucket.
    await this.around.wait(100);
  }

  /** Takes objects out of the bucket. The result puts them back. */
  take(isTaken: (key: string) => boolean): () => void {
    const taken = [...this.bucket.objects].filter(([key]) => isTaken(key));
    assert.ok(taken.length > 0, 'the bucket has such objects');
    for (const [key] of taken) this.bucket.objects.delete(key);
    return () => taken.forEach(([key, object]) => this.bucket.objects.set(key, object));
  }

  /** Tells the keys of one window's objects from all others. */
  ofWindow(startMs: number): (key: string) => boolean {
    const prefixes = [...this.bucket.objects]
      .filter(([key, { bytes }]) => key.includes('meta.json') && Buffer.from(bytes).includes(`${startMs + hourMs}`))
      .map(([key]) => key.slice(0, key.lastIndexOf('/')));
    return (key) => prefixes.some((prefix) => key.startsWith(prefix));
  }

  /** Runs a command, which must succeed, and returns what it has printed. */
  async must(...words: string[]): Promise<string> {
    const { status, output } = await this.site.command(words);
    assert.equal(status, 0, output);
    return output;
  }

  /** The same for one that must fail. */
  async fails(...words: string[]): Promise<string> {
    const { status, output } = await this.site.command(words);
    assert.equal(status, 1, output);
    return output;
  }

  async #page<Page>(machine: Machine, name: string): Promise<Page> {
    const answer = await this.site.ask(machine, `GET /api/v1/status/${name}`);
    return (JSON.parse(String(answer?.body)) as { data: Page }).data;
  }

  storage(machine = this.node(0)): Promise<StorageStatusPage> {
    return this.#page(machine, 'storage');
  }

  /** Those about samples and the bucket, one a line. */
  async problems(machine = this.node(0)): Promise<string> {
    const { problems } = await this.#page<NodeStatusPage>(machine, 'node');
    return problems.flatMap(({ what }) => (/bucket|damaged|size/.test(what) ? what : [])).join('\n');
  }

  /** Fails if an answer lacks a sample, or has another, without a warning. Returns how many nodes warn. */
  async warnersCount(): Promise<number> {
    let count = 0;
    for (const machine of this.site.running) {
      const answers = await this.site.read(machine);
      const found = answers.flatMap(({ samples }) => samples.map(keyOf)).sort();
      if (answers.some(({ warnings }) => warnings.length > 0)) count++;
      // Not deepEqual, whose report on long lists takes gigabytes.
      else
        assert.ok(
          found.join() === this.samples.map(keyOf).sort().join(),
          `${machine.host} has ${found.length} of ${this.samples.length} samples, or others`,
        );
    }
    return count;
  }

  /** Every node has all samples and no problem, and its old parts are in the bucket. */
  async assertWell(): Promise<void> {
    await this.settle();
    await this.restart();
    assert.equal(await this.warnersCount(), 0);
    for (const machine of this.site.machines) {
      const { parts, bucket } = await this.storage(machine);
      assert.deepEqual([await this.problems(machine), parts.unreadable, bucket?.leavingBytes ?? 0], ['', [], 0]);
    }
  }
}
