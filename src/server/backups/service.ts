// Where the calls of backups and restores enter a node. Their code is loaded with the first one, because a node starts faster without it.
import type { SettingsPage } from '../../api/index.ts';
import type { BackupSettings, RememberedDelete, ScheduleStatus } from '../../backup/index.ts';
import { errorMessage, reportIfBug } from '../../base/index.ts';
import { boolean, struct } from '../../cluster/members/index.ts';
import { type FormerNode, since } from '../../model/index.ts';
import type { FeatureProblems, FileInForce, NodeFeature, NodeView } from '../common/feature.ts';
import type { MetricFamily } from '../common/metric-registry.ts';
import type { NodeRoute } from '../common/route.ts';
import type { BackupCoordinator } from './coordinator.ts';
import { backupFamilies } from './metrics.ts';
import type { BackupServiceOptions } from './options.ts';
import type { OwnBackups } from './own-backups.ts';
import { backupRoutes } from './routes.ts';
import { SingleIdentity } from './single-identity.ts';

/** Whether a member is making a scheduled backup. */
export const backupRunQuestion = {
  kind: 'read',
  topic: 'backup-run',
  isSlow: false,
  request: struct({}),
  reply: struct({ isAtWork: boolean }),
} as const;

export class BackupService implements NodeFeature<BackupSettings | undefined> {
  /** On a member: the single node that has made backups from this directory. */
  readonly grownFrom: FormerNode | undefined;
  readonly #options: BackupServiceOptions;
  readonly #identity: SingleIdentity;
  #coordinator: Promise<BackupCoordinator> | undefined;
  #settings: BackupSettings | undefined;
  #own: OwnBackups | undefined;
  #isStopped = false;

  constructor(options: BackupServiceOptions) {
    this.#options = options;
    this.#identity = new SingleIdentity(options.disk, options.random);
    options.members.answer(backupRunQuestion, async () => ({ isAtWork: this.#own?.isAtWork ?? false }));
    try {
      if (options.member) this.grownFrom = this.#identity.former();
      else this.#identity.settle();
    } catch (error) {
      reportIfBug(error);
      // The first backup tries again, and fails if the cause is still there.
      this.#warn(error);
    }
  }

  /** The id of the cluster, or of a single node. Throws STATE_CORRUPT, and the errors of the disk. */
  siteId(): string {
    return this.#options.member?.().id ?? this.#identity.current().id;
  }

  routes(): NodeRoute[] {
    return backupRoutes((...call) => this.answer(...call));
  }

  async apply(settings: BackupSettings | undefined): Promise<void> {
    if (settings)
      this.#own ??= new (await import('./own-backups.ts')).OwnBackups(this.#options, this, this.#options.isReady, () =>
        this.#isOtherAtWork(),
      );
    this.#settings = settings;
    if (!this.#isStopped) this.#own?.apply(settings);
  }

  async #isOtherAtWork(): Promise<boolean> {
    const { replies } = await this.#options.members.gather(
      backupRunQuestion,
      {},
      ({ format }) => format >= since.backupRuns,
    );
    return replies.some(([, { isAtWork }]) => isAtWork);
  }

  /** The schedule waits by itself until the node is ready. */
  start(): void {}

  stop(): void {
    this.#isStopped = true;
    this.#own?.apply(undefined);
  }

  /** Undefined unless this node makes backups by itself. */
  get schedule(): ScheduleStatus | undefined {
    return this.#own?.status();
  }

  metrics(): MetricFamily[] {
    return this.schedule ? backupFamilies(this.schedule) : [];
  }

  problems({ file }: NodeView): FeatureProblems {
    const { failure, problems = [] } = this.schedule ?? {};
    const remedy = `Fix the cause, or correct ${file.placeOf(['timbala', 'backup'])}. The node retries automatically.`;
    const failed = failure ? [{ what: `A backup has failed: ${failure}.`, remedy }] : [];
    return { problems: [...failed, ...problems].map((problem) => ({ level: 'warning', ...problem })) };
  }

  async shownSettings(file: FileInForce): Promise<Partial<SettingsPage>> {
    return { backups: (await import('./section.ts')).backupGroup(file, this.#settings) };
  }

  #warn(error: unknown): void {
    this.#options.log.warn('backup-memory-failed', { reason: errorMessage(error) });
  }

  #open(): Promise<BackupCoordinator> {
    return (this.#coordinator ??= import('./coordinator.ts').then(
      (loaded) => new loaded.BackupCoordinator(this.#options, this.#identity),
    ));
  }

  /** A call of a runner. `mayChange`: it may store something. */
  async answer(message: Uint8Array, mayChange: boolean, mayCreateTokens = false): Promise<Uint8Array> {
    return (await this.#open()).answer(message, mayChange, mayCreateTokens);
  }

  /** A call that another member has passed on. */
  async answerMember(message: Uint8Array): Promise<Uint8Array> {
    return (await this.#open()).answerMember(message);
  }

  /** For a single node, whose storage forgets a delete with its samples. Never rejects, because the delete has happened. */
  async noteDelete(made: RememberedDelete): Promise<void> {
    await this.#open()
      .then((coordinator) => coordinator.noteDelete(made))
      .catch((error: unknown) => {
        reportIfBug(error);
        this.#warn(error);
      });
  }

  async close(): Promise<void> {
    await (await this.#coordinator)?.close();
  }
}
