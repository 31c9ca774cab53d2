// Retention by selector in a node: what the document `limits` asks for, and what a new text of it would hide.
//
// A member's protocols ask for the entries (cluster/horizons.ts). A single node tells them to its compactor.
import type { Problem, ShownHiding, StorageStatusPage } from '../../api/index.ts';
import {
  errorMessage,
  isInterruption,
  reportIfBug,
  retentionText,
  type RpcPeer,
  TimbalaError,
} from '../../base/index.ts';
import { type DocumentSet, limitsName } from '../../documents/index.ts';
import type { Limits, TenantLimits } from '../../limits/index.ts';
import {
  hasTenant,
  hiddenBeforeMsOf,
  type KeepEntry,
  type Tenants,
  type WantedRetention,
  whereLimitsChange,
} from '../../model/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import type { ClusterMember } from '../cluster/member.ts';
import type { SettingSources } from '../documents/setting-sources.ts';
import type { FollowedLimits } from './followed-limits.ts';
import type { CompactorHandlers } from '../storage/ingester-protocol.ts';
import { hidingProblems } from './hidden-samples.ts';
import { keepEntriesOf, shownKeep } from './retention-entries.ts';

export interface RetentionServiceOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly documents: DocumentSet;
  readonly limits: FollowedLimits;
  readonly sources: SettingSources;
  readonly compactor: RpcPeer<CompactorHandlers>;
  /** False while the limits in force may be a mistake that the operator has tried to take back. */
  isConfirmed(): boolean;
  /** `--retention` of this node. */
  readonly timeMs: number;
  /** False if that is only the default. */
  readonly isTimeGiven: boolean;
  /** Undefined on a single node. It returns undefined while the node starts. */
  readonly member: (() => ClusterMember | undefined) | undefined;
}

const voidEntriesListedMax = 5;

export class RetentionService {
  readonly #options: RetentionServiceOptions;
  #entries: readonly KeepEntry[] = [];
  #isStarted = false;

  constructor(options: RetentionServiceOptions) {
    this.#options = options;
    options.limits.onChange((limits) => {
      this.#entries = keepEntriesOf(limits);
      void this.#tell();
    });
  }

  /** To be called when the document has been read, and the compactor has opened its files. */
  start(): Promise<void> {
    this.#isStarted = true;
    return this.#tell();
  }

  /** Undefined while the newest document is being read, and if this version can't read it. */
  get wanted(): WantedRetention | undefined {
    const { limits, documents, isConfirmed } = this.#options;
    if (!limits.isCurrent) return undefined;
    return { documentVersion: documents.get(limitsName)?.version ?? 0, entries: this.#entries, isHeld: !isConfirmed() };
  }

  /** To be called when `isConfirmed` may have changed. On a single node, it resolves when storage applies the document. Never rejects. */
  async follow(): Promise<void> {
    await this.#options.limits.settled;
    await this.#tell();
  }

  async #tell(): Promise<void> {
    const { compactor, member, log } = this.#options;
    const { wanted } = this;
    if (member || !wanted || !this.#isStarted) return;
    try {
      await compactor.call('wantRetention', wanted);
    } catch (error) {
      reportIfBug(error);
      if (!isInterruption(error)) log.warn('retention-state-not-saved', { reason: errorMessage(error) });
    }
  }

  /** The time that all samples are kept at most. */
  get #timeMs(): number {
    const { member, timeMs } = this.#options;
    return member ? member()?.retentionMs || Infinity : timeMs;
  }

  /** What limits the samples of a tenant. `--retention` is an entry without matchers. */
  keptOf(tenant: string): Pick<TenantLimits, 'drop' | 'retention'> {
    const { current } = this.#options.limits;
    const scopes = [current, current?.tenants.get(tenant)].filter((scope) => scope !== undefined);
    const retention = [{ match: [], keepMs: this.#timeMs }, ...scopes.flatMap((scope) => scope.retention)];
    return { retention, drop: scopes.flatMap((scope) => scope.drop) };
  }

  /** Undefined unless the text adds an entry that can never apply, beyond those in force and those of `earlierText`. */
  async voidEntryRefusal(text: string, earlierText = ''): Promise<string | undefined> {
    const { readStoredLimits, voidEntryRefusal } = await import('../../limits/index.ts');
    const read = (each: string): Limits => readStoredLimits(each, limitsName).limits;
    const { current } = this.#options.limits;
    return voidEntryRefusal(read(text), this.#timeMs, [read(earlierText), ...(current ? [current] : [])]);
  }

  /** These problems name selectors, so they are only of these tenants. */
  async voidEntryProblems(tenants: Tenants): Promise<Problem[]> {
    const { current } = this.#options.limits;
    if (!current || this.#entries.length === 0) return [];
    const { voidEntriesOf } = await import('../../limits/index.ts');
    return voidEntriesOf(current, this.#timeMs)
      .filter(({ tenant }) => tenant === undefined || hasTenant(tenants, tenant))
      .slice(0, voidEntriesListedMax)
      .map(({ what, remedy }) => ({ level: 'warning', what: `In the limits, ${what}.`, remedy: `${remedy}.` }));
  }

  /** The entries of a text that are new, or shorter than before. Throws LIMITS_INVALID, also if one can never apply. */
  async review(text: string): Promise<ShownHiding[]> {
    const { parseLimits } = await import('../../limits/index.ts');
    const limits = parseLimits(text, limitsName);
    const refusal = await this.voidEntryRefusal(text);
    if (refusal) throw new TimbalaError('LIMITS_INVALID', `${limitsName}: ${refusal}`);
    const before = new Map(this.#entries.map(({ selector, keepMs }) => [selector, keepMs]));
    const shorter = keepEntriesOf(limits).filter(({ selector, keepMs }) => keepMs < (before.get(selector) ?? Infinity));
    if (shorter.length === 0) return [];
    const { storedUntilMs } = await this.#options.compactor.call('report', undefined);
    const presentMs = Math.min(this.#options.clock.nowMs(), storedUntilMs);
    return shorter.map((entry) => ({ ...shownKeep(entry), hiddenBeforeMs: hiddenBeforeMsOf(entry, presentMs) }));
  }

  /** The ranges of stored samples that a shortened retention hides. */
  hidings(storage: StorageStatusPage, headMinMs: number | undefined): Problem[] {
    const { member, sources, limits } = this.#options;
    return hidingProblems({
      retention: storage.retention,
      oldestMs: storage.windows.reduce((ms, { minTimeMs }) => Math.min(ms, minTimeMs), headMinMs ?? Infinity),
      limitsSource: sources.of(limitsName),
      keepsMs: limits.current?.retention.map(({ keepMs }) => keepMs) ?? [],
      cluster: member && { retentionSetBy: member()?.retentionSetBy ?? '' },
    });
  }

  /** These problems name no selector and no tenant, so anybody may see them. The arguments are undefined if storage does not respond. */
  problems(storage: StorageStatusPage | undefined, headMinMs: number | undefined): Problem[] {
    const { member, sources, limits, timeMs, isTimeGiven } = this.#options;
    const problems = storage ? this.hidings(storage, headMinMs) : [];
    const clusterMs = member?.()?.retentionMs ?? 0;
    if (isTimeGiven && timeMs < clusterMs) {
      problems.push({
        level: 'warning',
        what: `This node has a --retention of ${retentionText(timeMs)}, but the cluster keeps ${retentionText(clusterMs)}.`,
        remedy:
          'Give all members the same --retention. Otherwise the next restart of this node may shorten it for all.',
      });
    }
    const hindrance = member?.()?.horizonsHindrance;
    if (hindrance !== undefined) {
      const what = `Retention by selector is paused: ${hindrance}.`;
      problems.push({
        level: 'warning',
        what,
        remedy: 'Fix the cause. Until then, no further samples are hidden or removed.',
      });
    }
    if (this.#entries.some(({ keepMs }) => keepMs > this.#timeMs)) {
      const what = `An entry of retention by selector has no effect: --retention is only ${retentionText(this.#timeMs)}.`;
      const index = limits.current?.retention.findIndex(({ keepMs }) => keepMs > this.#timeMs) ?? -1;
      const where = whereLimitsChange(sources.of(limitsName), index < 0 ? ['tenants'] : ['retention', `${index}`]);
      problems.push({
        level: 'warning',
        what,
        remedy: `Raise --retention. If its value is intended, remove the entry ${where}.`,
      });
    }
    return problems;
  }
}
