// A site: one node or a cluster, with its files, its bucket, and what the model expects of it.
import { dayMs, hasCode, minuteMs, present, secondMs, type SeededRandom } from '../../src/base/index.ts';
import { parseConfig } from '../../src/server/index.ts';
import type { Archive } from './archive.ts';
import { type CommandOutcome, runCommand } from './commands.ts';
import { Expectation } from './expectation.ts';
import { Machine } from './machine.ts';
import type { Sample } from './model.ts';
import type { Place } from './places.ts';
import { type AnsweredSeries, bodyOf, samplesOf, type Series, seriesNamed } from './series.ts';
import { entries, type FileSettings, filesOf, logIn, type Mistake, paths, webFile } from './settings.ts';
import { type Surroundings, Violation } from './surroundings.ts';
import type { WebAnswer } from './web.ts';

export interface SitePlan {
  readonly name: string;
  readonly nodesCount: number;
  readonly hasTenants: boolean;
  readonly retentionDays: number;
  readonly settings: FileSettings;
  readonly bucket: Place;
  readonly archive: Archive;
}

export interface Answer {
  readonly series: readonly AnsweredSeries[];
  /** An error counts as one. */
  readonly warnings: readonly string[];
}

export interface Retention {
  readonly days: number;
  readonly sizeBytes?: number;
}

export class Site {
  readonly plan: SitePlan;
  readonly machines: Machine[];
  readonly expected: Expectation;
  /** What the last good file says. */
  settings: FileSettings;
  mistake: Mistake | undefined;
  retention: Retention;
  /** An entry of retention that a restore has brought. */
  restoredEntry: FileSettings['entry'];
  readonly #around: Surroundings;
  readonly #files = new Map<string, string>([[paths.web, webFile]]);
  #hasStartedWithMistake = false;

  constructor(around: Surroundings, plan: SitePlan) {
    this.#around = around;
    this.plan = plan;
    this.machines = Array.from({ length: plan.nodesCount }, () => new Machine(around));
    this.settings = plan.settings;
    this.retention = { days: plan.retentionDays };
    this.expected = new Expectation(around.world.clock, (id) => this.#keepMsOf(seriesNamed(id)));
    this.edit(plan.settings);
  }

  get isCluster(): boolean {
    return this.plan.nodesCount > 1;
  }

  get running(): Machine[] {
    return this.machines.filter(({ isUp }) => isUp);
  }

  /** Whether the last good file is certainly in force on all nodes. */
  get hasItsFile(): boolean {
    return !this.#hasStartedWithMistake;
  }

  /** Whether old samples may be out of reach for the time being. */
  get isTroubled(): boolean {
    const { withheld, objects } = this.plan.bucket;
    return withheld.size > 0 || (objects.size > 0 && !this.reachesBucket);
  }

  get reachesBucket(): boolean {
    return !this.plan.bucket.isAway && this.settings.bucket !== 'off' && this.hasItsFile;
  }

  #keepMsOf(series: Series): number {
    if (this.retention.sizeBytes !== undefined) return 0;
    const entry = this.settings.entry ?? this.restoredEntry;
    return (
      Math.min(this.retention.days, entry && entries[entry].covers(series) ? entries[entry].days : Infinity) * dayMs
    );
  }

  /** Writes the files of all nodes. */
  edit(settings: FileSettings, mistake?: Mistake): void {
    const { name, bucket, archive } = this.plan;
    const named = { name, bucketUrl: bucket.url, backupsUrl: archive.place.url };
    for (const [path, text] of filesOf(named, settings, mistake)) this.#files.set(path, text);
    this.settings = settings;
    this.mistake = mistake;
    if (settings.entry) this.restoredEntry = undefined;
    if (!mistake) this.#hasStartedWithMistake = false;
  }

  /** If the node refuses a mistyped file, the operator reverts it. A machine that is not the site's gets no peers. */
  async start(machine: Machine): Promise<void> {
    const { days, sizeBytes } = this.retention;
    const isOwn = this.machines.includes(machine);
    const peers = this.machines.map(({ host }) => `${host}:7946`).join();
    const config = parseConfig(
      {
        'http-bind-addr': `${machine.host}:9080`,
        'config-file': paths.config,
        retention: `${days}d`,
        ...(this.isCluster && { 'gossip-bind-addr': `${machine.host}:7946`, ...(isOwn && { peers }) }),
        'allow-anonymous': this.plan.hasTenants ? 'peers' : 'peers,admin',
        ...(this.plan.hasTenants && { 'web-config-file': paths.web }),
      },
      machine.host,
    );
    // The option takes no size below a gigabyte.
    const retention = { ...config.retention, ...(sizeBytes !== undefined && { sizeBytes }) };
    try {
      await machine.start({ ...config, retention }, this.#files, isOwn ? this : machine);
      this.#hasStartedWithMistake ||= isOwn && this.mistake !== undefined;
    } catch (error) {
      if (!this.mistake || !hasCode(error, 'CONFIG_FILE', 'RULES_INVALID')) throw error;
      this.edit(this.settings);
      await this.start(machine);
    }
  }

  /** Starts the nodes that are down, and waits until all are ready. */
  async startAll(): Promise<void> {
    for (const machine of this.machines) if (!machine.isUp) await this.start(machine);
    for (const machine of this.machines) {
      const isReady = async (): Promise<boolean> => (await this.ask(machine, 'GET /-/ready'))?.status === 200;
      if (!(await this.#around.soon(isReady, 10 * minuteMs)))
        throw new Violation('recovery', `${machine.host} does not become ready`);
    }
  }

  anyNode(random: SeededRandom): Machine {
    return present(this.running[random.below(this.running.length)], 'a running node');
  }

  addressOf({ host }: Machine): string {
    return this.plan.hasTenants ? `http://${logIn}@${host}:9080` : `${host}:9080`;
  }

  command(words: readonly string[], killedAt?: number): Promise<CommandOutcome> {
    return runCommand(this.#around, { words, writer: this, killedAt });
  }

  /** `line`: the method and the target. */
  ask({ host }: Machine, line: string, tenant = 'default', body?: Uint8Array): Promise<WebAnswer | undefined> {
    const [method = '', target = ''] = line.split(' ');
    const headers = {
      host: `${host}:9080`,
      ...(this.plan.hasTenants && { authorization: `Basic ${btoa(logIn)}`, 'x-scope-orgid': tenant }),
      ...(body && { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' }),
    };
    return this.#around.until(this.#around.web.ask(host, { method, target, headers, body }), line);
  }

  /** Repeats a request that gets 503, as senders do. */
  async insist(machine: Machine, line: string, tenant?: string, body?: Uint8Array): Promise<void> {
    let answer: WebAnswer | undefined;
    const isTaken = async (): Promise<boolean> =>
      (answer = await this.ask(machine, line, tenant, body))?.status !== 503;
    await this.#around.soon(isTaken, 10 * minuteMs);
    if (answer?.status !== 204)
      throw new Violation('command', `${line} at ${machine.host}: ${answer?.status} ${answer?.body.toString()}`);
  }

  async write(machine: Machine, samples: readonly Sample[]): Promise<void> {
    for (const [tenant, own] of Map.groupBy(samples, ({ series }) => seriesNamed(series).tenant))
      await this.insist(machine, 'POST /api/v1/write', tenant, bodyOf(own));
  }

  async query(machine: Machine, query: string, tenant?: string): Promise<Answer> {
    const asked = new URLSearchParams({
      query,
      partial_response: 'true',
      time: String(Math.ceil(this.#around.nowMs / secondMs)),
    });
    const answer = await this.ask(machine, `GET /api/v1/query?${asked}`, tenant);
    if (answer?.status !== 200) return { series: [], warnings: [`${answer?.status} ${answer?.body.toString()}`] };
    const { data, warnings = [] } = JSON.parse(answer.body.toString()) as {
      data: { result: AnsweredSeries[] };
      warnings?: string[];
    };
    return { series: data.result, warnings };
  }

  /** All samples that the test writes, for each tenant. */
  async read(machine: Machine): Promise<{ tenant: string; samples: Sample[]; warnings: readonly string[] }[]> {
    const answers = [];
    for (const tenant of this.plan.hasTenants ? ['default', 'shop'] : ['default']) {
      const { series, warnings } = await this.query(machine, '{env=~"prod|test"}[20y]', tenant);
      answers.push({ tenant, samples: series.flatMap(samplesOf), warnings });
    }
    return answers;
  }
}
