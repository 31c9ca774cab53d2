// Reports the writes that reach back over seven days: in the audit log, by a metric, and on the Status page. Such a write can change what
// has been reported from the stored samples, as a delete does.
import {
  invalidParameter,
  type Problem,
  readChangeParameters,
  senderOf,
  statusHandler,
  type WriteBody,
} from '../../api/index.ts';
import { dayMs, hourMs, minuteText, timeText, weekMs } from '../../base/index.ts';
import { defaultTenant, hasTenant, onlyTenant, type Tenants } from '../../model/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import type { PastSamples } from '../../storage/index.ts';
import type { FeatureProblems, NodeFeature, NodeView } from '../common/feature.ts';
import { JoinedLines } from '../common/joined-lines.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';
import { type NodeRoute, route } from '../common/route.ts';

/** With more senders in a minute, the further addresses of a user share a line. */
const sendersMax = 200;
const shownSendersMax = 3;
const seriesLengthMax = 1000;

interface PastWrite extends PastSamples {
  readonly user: string;
  readonly tenant: string;
  readonly clientIP: string;
  readonly forwardedFor: string | undefined;
  readonly isAgeLimited: boolean;
  readonly requestsCount: number;
  /** Of the first and the last request. */
  readonly firstMs: number;
  readonly lastMs: number;
}

function joined(earlier: PastWrite, later: PastWrite): PastWrite {
  const { oldestMs, series } = later.oldestMs < earlier.oldestMs ? later : earlier;
  return {
    ...later,
    oldestMs,
    series,
    firstMs: earlier.firstMs,
    requestsCount: earlier.requestsCount + later.requestsCount,
    samplesCount: earlier.samplesCount + later.samplesCount,
    exemplarsCount: earlier.exemplarsCount + later.exemplarsCount,
  };
}

export class PastWrites implements NodeFeature<undefined> {
  readonly #clock: Clock;
  readonly #lines: JoinedLines<PastWrite>;
  /** By sender, with the monotonic time until which Status shows it. The one that has written last is last. */
  readonly #shown = new Map<string, { readonly write: PastWrite; readonly untilMs: number }>();
  #samplesCount = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#lines = new JoinedLines(clock, {
      join: joined,
      write: ({ user, tenant, isAgeLimited, oldestMs, firstMs, lastMs, ...others }) =>
        log[isAgeLimited && others.samplesCount > 0 ? 'warn' : 'info']('past-written', {
          ...(user !== '' && { user }),
          tenant,
          ...others,
          oldestSample: timeText(oldestMs),
          ageDays: Math.floor((lastMs - oldestMs) / dayMs),
          firstRequest: timeText(firstMs),
          lastRequest: timeText(lastMs),
        }),
    });
  }

  note({ sender, tenant = defaultTenant }: Pick<WriteBody, 'sender' | 'tenant'>, past: PastSamples): void {
    const { user = '', address = '', forwardedFor, isAgeLimited = false } = sender ?? {};
    const nowMs = this.#clock.nowMs();
    const keyOf = (from: object): string => JSON.stringify([user, tenant, from]);
    const own = { clientIP: address, forwardedFor };
    const from = this.#lines.hasRoomFor(keyOf(own), sendersMax) ? own : { clientIP: 'others', forwardedFor: undefined };
    const series = past.series.slice(0, seriesLengthMax);
    const write = {
      user,
      tenant,
      ...from,
      ...past,
      series,
      isAgeLimited,
      requestsCount: 1,
      firstMs: nowMs,
      lastMs: nowMs,
    };
    this.#lines.add(keyOf(from), write);
    this.#samplesCount += past.samplesCount;
    // An exporter keeps the exemplar of a bucket until the next observation, so old ones are usual.
    if (past.samplesCount > 0) this.#show(keyOf(from), write);
  }

  #show(key: string, write: PastWrite): void {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#shown.get(key);
    this.#shown.delete(key);
    this.#shown.set(key, {
      write: before && before.untilMs > nowMs ? joined(before.write, write) : write,
      // A sender that may import has probably done so on purpose.
      untilMs: nowMs + (write.isAgeLimited ? dayMs : hourMs),
    });
    if (this.#shown.size > sendersMax) this.#shown.delete(this.#shown.keys().next().value ?? '');
  }

  problems(_view: NodeView, tenants: Tenants): FeatureProblems {
    const nowMs = this.#clock.monotonicMs();
    const seen = [...this.#shown.values()].filter(
      ({ write, untilMs }) => untilMs > nowMs && hasTenant(tenants, write.tenant),
    );
    return { problems: seen.slice(-shownSendersMax).map(({ write }) => problemOf(write)) };
  }

  metrics(): MetricFamily[] {
    const help = 'Samples older than 7 days that senders have written through this node.';
    return [single('timbala_past_samples_written_total', help, this.#samplesCount)];
  }

  /** To be called when no further request can arrive. */
  close(): void {
    this.#lines.close();
  }

  /** Pieces take the route of restores, where the node can't tell an import from a restore, nor whose samples they are. */
  routes(): NodeRoute[] {
    const handler = statusHandler(async (request) => {
      const parameters = await readChangeParameters(request, { once: ['samples', 'oldest'] });
      const samplesCount = parameters.integer('samples', 0, 'expected a number of samples');
      const oldestMs = Date.parse(parameters.get('oldest'));
      if (Number.isNaN(oldestMs)) throw invalidParameter('oldest', 'expected a time in RFC 3339');
      const writer = { sender: senderOf(request), tenant: onlyTenant(request.tenants ?? []) };
      if (oldestMs < this.#clock.nowMs() - weekMs)
        this.note(writer, { samplesCount, oldestMs, exemplarsCount: 0, series: '' });
      return {};
    });
    const text = 'Records in the audit log what timbala import has stored as data files';
    return [
      route('admin', 'POST /api/v1/admin/imported', text, handler, { parameters: 'samples oldest', tenancy: 'one' }),
    ];
  }

  readonly apply = () => undefined;
  readonly start = () => undefined;
  readonly stop = () => undefined;
  readonly shownSettings = async () => ({});
}

function problemOf(write: PastWrite): Problem {
  const { user, tenant, clientIP, forwardedFor, samplesCount, oldestMs, lastMs, isAgeLimited } = write;
  const sender = `${user === '' ? '' : `${user} at `}${clientIP}${forwardedFor ? ` (for ${forwardedFor})` : ''}`;
  const samples = `${samplesCount.toLocaleString('en')} ${samplesCount === 1 ? 'sample' : 'samples'}`;
  const whose = tenant === defaultTenant ? '' : ` of the tenant ${tenant}`;
  const limit = isAgeLimited
    ? 'To refuse such samples, set max_sample_age in the limits to less than their age.'
    : 'This sender may import, so max_sample_age does not limit it.';
  return {
    level: 'warning',
    what:
      `The sender ${sender} has written ${samples}${whose} older than 7 days, back to ${minuteText(oldestMs)}. ` +
      `It last did so at ${minuteText(lastMs)}.`,
    remedy:
      'That is normal for an import, or after a long outage of the sender. Otherwise look for past-written in the log, and see ' +
      `docs/operating/fixing-data.md. ${limit}`,
  };
}
