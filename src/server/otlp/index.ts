// The settings by which a node translates OTLP: those of its file, unless a flag is given. It also reports the jobs whose senders can't
// be told apart.
import { LRUCache } from 'lru-cache';
import { quietMinutes, quietMs } from '../../access/index.ts';
import type { Problem } from '../../api/index.ts';
import { defaultTenant, hasTenant, since, type Tenants } from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { OtlpSettings } from '../../wire/index.ts';
import type { NodeConfig } from '../common/config.ts';
import type { FeatureProblems, NodeFeature, NodeView } from '../common/feature.ts';

export interface OtlpFeatureOptions {
  readonly config: Pick<NodeConfig, 'given' | 'otlp'>;
  readonly clock: Clock;
  /** The lowest among the members. Throws CLUSTER_NOT_JOINED. */
  protocolVersion(): number;
}

interface SharedJob {
  readonly tenant: string;
  readonly job: string;
  /** Monotonic. */
  readonly seenMs: number;
}

const keptJobsMax = 1000;
const shownJobsMax = 10;
const jobLengthMax = 120;

export class OtlpFeature implements NodeFeature<OtlpSettings> {
  readonly #options: OtlpFeatureOptions;
  readonly #sharedJobs = new LRUCache<string, SharedJob>({ max: keptJobsMax });
  #settings: OtlpSettings;

  constructor(options: OtlpFeatureOptions) {
    this.#options = options;
    this.#settings = options.config.otlp;
  }

  /**
   * No member derives an `instance` while another one can't, during an upgrade or after a downgrade. Otherwise a sender behind a load
   * balancer would write each counter as two series, and the sum of their rates would double. Throws CLUSTER_NOT_JOINED.
   */
  get settings(): OtlpSettings {
    const mayDerive = this.#options.protocolVersion() >= since.derivedInstances;
    return mayDerive ? this.#settings : { ...this.#settings, derivesInstance: false };
  }

  apply(ofFile: OtlpSettings | undefined): void {
    const { given, otlp } = this.#options.config;
    const { translationStrategy, promotedAttributes, keepsIdentifyingAttributes } = otlp;
    this.#settings = {
      ...otlp,
      ...ofFile,
      ...(given['otlp-translation-strategy'] !== undefined && { translationStrategy }),
      ...(given['otlp-promote-resource-attributes'] !== undefined && {
        promotedAttributes,
        unpromotedAttributes: undefined,
      }),
      ...(given['otlp-keep-identifying-resource-attributes'] !== undefined && { keepsIdentifyingAttributes }),
    };
  }

  /** Several senders of this job write the same series. */
  noteSharedJob(tenant: string, name: string): void {
    const job = name.slice(0, jobLengthMax);
    this.#sharedJobs.set(JSON.stringify([tenant, job]), { tenant, job, seenMs: this.#options.clock.monotonicMs() });
  }

  problems(_view: NodeView, tenants: Tenants): FeatureProblems {
    const fromMs = this.#options.clock.monotonicMs() - quietMs;
    const jobs = [...this.#sharedJobs.values()].filter(
      ({ tenant, seenMs }) => seenMs > fromMs && hasTenant(tenants, tenant),
    );
    return { problems: jobs.length > 0 ? [problemOf(jobs)] : [] };
  }

  readonly routes = () => [];
  readonly start = () => undefined;
  readonly stop = () => undefined;
  readonly metrics = () => [];
  readonly shownSettings = async () => ({});
}

function problemOf(jobs: readonly SharedJob[]): Problem {
  const names = jobs.map(({ tenant, job }) => {
    const name = job === '' ? 'those without a service.name' : JSON.stringify(job);
    return tenant === defaultTenant ? name : `${name} of the tenant ${tenant}`;
  });
  const listed = names.sort().slice(0, shownJobsMax).join(', ') + (jobs.length > shownJobsMax ? ' and others' : '');
  return {
    level: 'warning',
    what:
      `In the last ${quietMinutes} minutes, several OpenTelemetry senders of these jobs wrote the same series, ` +
      `so their rates are wrong: ${listed}.`,
    remedy: 'Give each sender its own service.instance.id, such as the name of its pod, in OTEL_RESOURCE_ATTRIBUTES.',
  };
}
