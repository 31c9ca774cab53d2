// Limits of series, drops and retention as a feature of the node. They follow the document `limits`, which a file or the API sets.
import { type LimitsInForce, overseenBy, type SettingsPage, statusHandler, tenantsOf } from '../../api/index.ts';
import { fallBackTo, type RpcPeer } from '../../base/index.ts';
import type { Members } from '../../cluster/members/index.ts';
import { limitsSection, placeIn, type Tenants } from '../../model/index.ts';
import type { NodeConfig } from '../common/config.ts';
import type { FeatureProblems, FileInForce, NodeFeature, NodeView } from '../common/feature.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';
import { type NodeRoute, route } from '../common/route.ts';
import type { IngesterHandlers } from '../storage/ingester-protocol.ts';
import { FollowedLimits } from './followed-limits.ts';
import { RetentionService, type RetentionServiceOptions } from './retention-service.ts';
import { SeriesService } from './series-service.ts';

export interface LimitsServiceOptions extends Omit<RetentionServiceOptions, 'limits' | 'timeMs' | 'isTimeGiven'> {
  readonly config: NodeConfig;
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly members: Members;
  readonly file: () => FileInForce;
}

export class LimitsService implements NodeFeature<string | undefined> {
  readonly series: SeriesService;
  readonly retention: RetentionService;
  readonly #options: LimitsServiceOptions;
  readonly #limits: FollowedLimits;

  constructor(options: LimitsServiceOptions) {
    const { config, documents, log, ingester, sources, members } = options;
    const limits = new FollowedLimits(documents, log);
    const isTimeGiven = config.given.retention !== undefined && config.retention.namesTime;
    this.#options = options;
    this.#limits = limits;
    this.series = new SeriesService(ingester, limits, sources, members);
    this.retention = new RetentionService({ ...options, limits, timeMs: config.retention.timeMs, isTimeGiven });
  }

  routes(): NodeRoute[] {
    // An operator who is not bound can't choose, and must find a flood in any tenant.
    const page = statusHandler(async (request) => ({
      ...(await this.series.gather(request.isBound ? tenantsOf(request) : overseenBy(request))).page,
      inForce: request.isOperator ? await this.#inForce() : undefined,
    }));
    const text = 'Active series, their limits, and the metrics that grow fastest';
    return [route('read', 'GET /api/v1/status/limits', text, page, { tenancy: 'own' })];
  }

  /** Undefined if this release can't read them. */
  async #inForce(): Promise<LimitsInForce | undefined> {
    await this.#limits.settled;
    if (!this.#limits.isCurrent) return undefined;
    const file = this.#options.file();
    const places = {
      'own-file': file.placeOf(limitsSection),
      'other-file': file.otherLimitsFile && placeIn(file.otherLimitsFile, limitsSection),
      api: undefined,
      none: file.path,
    };
    const source = file.limitsSource;
    return { source, place: places[source], hasSection: file.has(['timbala']), limits: this.#limits.content };
  }

  // The limits must be in force before the node listens, and until its last write.
  apply(): void {}
  start(): void {}
  stop(): void {}

  async metrics({ storage, headMinMs }: NodeView): Promise<MetricFamily[]> {
    const ofSeries = await this.series.metrics().catch(fallBackTo([]));
    if (!storage) return ofSeries;
    const isShortened =
      this.retention.hidings(storage, headMinMs).length > 0 || Boolean(storage.retention.sizeExcess?.restEndMs);
    const help =
      '1 while stored samples wait for deletion because retention was lowered, or a member has gained more than its size holds.';
    return [...ofSeries, single('timbala_retention_shortened', help, Number(isShortened))];
  }

  async problems({ storage, headMinMs }: NodeView, tenants: Tenants): Promise<FeatureProblems> {
    const { retention } = this;
    return { problems: [...retention.problems(storage, headMinMs), ...(await retention.voidEntryProblems(tenants))] };
  }

  async shownSettings(file: FileInForce): Promise<Partial<SettingsPage>> {
    const { config, member } = this.#options;
    const [{ limitGroups }] = await Promise.all([import('./shown-settings.ts'), this.#limits.settled]);
    // A cluster reports 0 until a member has set its retention.
    const clusterRetentionMs = member?.()?.retentionMs || undefined;
    return limitGroups({ file, limits: this.#limits.current, config, clusterRetentionMs });
  }
}
