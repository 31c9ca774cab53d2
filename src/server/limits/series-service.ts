// Active series and their limits in the main thread: gives the ingester the document `limits`, and gathers the counts of all members.
import type { LimitsPage, Problem } from '../../api/index.ts';
import { present, type RpcPeer } from '../../base/index.ts';
import type { MemberForLimits } from '../../cluster/index.ts';
import { limitsName, ruleSeriesNames } from '../../documents/index.ts';
import type { Tenants } from '../../model/index.ts';
import type { SeriesReport } from '../../storage/index.ts';
import type { SettingSources } from '../documents/setting-sources.ts';
import { type MetricFamily, single } from '../metrics/registry.ts';
import type { IngesterHandlers, IngesterQuestions } from '../storage/ingester-protocol.ts';
import type { FollowedLimits } from './followed-limits.ts';
import { limitsPage } from './limits-page.ts';
import { limitProblems } from './problems.ts';

/** The ingester asks only while it decodes a write, and a member takes none before it has found its cluster. */
export function questionsTo(member: () => MemberForLimits | undefined): IngesterQuestions {
  return {
    catchUp: () => present(member(), 'member').catchUp(),
    askOwners: (keys) => present(member(), 'member').askOwners(keys),
  };
}

export class SeriesService {
  /** Resolves when the ingester has been sent the limits that the node had at its start. */
  readonly opened: Promise<void>;
  readonly #ingester: RpcPeer<IngesterHandlers>;
  readonly #limits: FollowedLimits;
  readonly #sources: SettingSources;
  readonly #member: () => MemberForLimits | undefined;

  /** `member` returns undefined on a single node, and until the cluster is found. */
  constructor(
    ingester: RpcPeer<IngesterHandlers>,
    limits: FollowedLimits,
    sources: SettingSources,
    member: () => MemberForLimits | undefined,
  ) {
    this.#ingester = ingester;
    this.#limits = limits;
    this.#sources = sources;
    this.#member = member;
    // Without its progress and completions, a rule would be evaluated again and again. And a flood must not keep alerts from firing.
    const { slotName, completionName, ...ofAlerts } = ruleSeriesNames;
    const ruleNames = { ofAlerts: Object.values(ofAlerts), ofEvaluations: [slotName, completionName] };
    const send = (): void => ingester.notify('setLimits', { limits: limits.current, ruleNames });
    const sendSource = (): void => ingester.notify('setLimitsSource', sources.of(limitsName));
    this.opened = limits.settled.then(() => {
      limits.onChange(send);
      sources.onChange(sendSource);
      sendSource();
      return send();
    });
  }

  async page(tenants: Tenants): Promise<LimitsPage> {
    const [own, others = []] = await Promise.all([
      this.#ingester.call('seriesReport', tenants),
      this.#member()?.gather(tenants),
    ]);
    return limitsPage([own, ...others.map((json) => JSON.parse(json) as SeriesReport)]);
  }

  async problems(tenants: Tenants): Promise<Problem[]> {
    const olderMembers = this.#limits.current && this.#member()?.olderMembers;
    return limitProblems(
      await this.page(tenants),
      olderMembers ?? [],
      this.#limits.current,
      this.#sources.of(limitsName),
    );
  }

  /** They name no tenant and no metric, because every reader may see them. */
  async metrics(): Promise<MetricFamily[]> {
    const { activeCount, floodsCount, limitShareMax, refusedTotal } = await this.#ingester.call(
      'seriesTotals',
      undefined,
    );
    return [
      single(
        'timbala_active_series',
        'gauge',
        'Series of the whole cluster with a sample in the last 20 minutes.',
        activeCount,
      ),
      single(
        'timbala_flooding_metrics',
        'gauge',
        'Metrics with a cardinality spike: they have gained 100,000 series and doubled within an hour.',
        floodsCount,
      ),
      single(
        'timbala_series_limit_use_ratio',
        'gauge',
        'The highest share of its limit that a tenant or a metric uses.',
        limitShareMax,
      ),
      single(
        'timbala_series_refused_total',
        'counter',
        'Times that this node has refused a new series at a limit.',
        refusedTotal,
      ),
    ];
  }
}
