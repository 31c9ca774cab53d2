// The active series of each tenant and metric, and what each metric has gained and been refused in the last hour.
//
// A node counts the series of its own partitions. A hash spreads series evenly, so `scale` makes that an estimate for the cluster. The
// table also holds series of other partitions, which the node has accepted from clients or as hints. A member that owns nothing, as while
// it leaves, takes the partitions of another member as its own.
//
// A metric has a *usual* count: its highest of the last hours. If its sender was cut off, it may come back to that, also at a limit.
//
// Memory is bounded. If the table is full, new series are not counted. If a tenant has too many names, further metrics are counted
// together, under the empty name. So are tenants, beyond tens of thousands.
import { holdsPartition, minuteMs, partitionsBytes, partitionsCount, present } from '../../base/index.ts';
import { ageMax, metricIdMax, partitionOfKey, ActiveTable } from './active-table.ts';

export const roundMs = 5 * minuteMs;
const roundsPerHour = 12;
const usualKeptRounds = 6 * roundsPerHour;
/** A metric that was refused more than this fraction of its usual count is a flood, and has no such count. */
const usualRefusedFractionMax = 0.2;
/** Refused series are remembered for half an hour, so that one counts once and not at each scrape. A flood has more than fit. */
const refusedKeysMax = { ofMetric: 4096, ofAll: 65_536 };
/** Memory of a tenant or a metric without its name. */
const recordBytes = 200;

class TenantCount {
  readonly name: string;
  readonly metrics = new Map<string, MetricCount>();
  /** Without the series of rules, which `ownOfRulesCount` has. */
  ownCount = 0;
  ownOfRulesCount = 0;
  /** The sum of `ownUsualCount`, and how many of those series are not active. */
  ownUsualCount = 0;
  ownMissingCount = 0;
  /** The highest `pressure` among its metrics, without those of rules. */
  pressureMax = 0;
  namesBytes = 0;

  constructor(name: string) {
    this.name = name;
  }
}

export class MetricCount {
  readonly id: number;
  readonly tenant: TenantCount;
  readonly name: string;
  /** True for the series of alerts and the state of rules. They have a limit of their own. */
  isOfRules = false;
  ownCount = 0;
  ownUsualCount = 0;
  usualSinceRound = 0;
  /** New series in the last hour, as an estimate for the cluster. */
  gainedCount = 0;
  /** How often this node has refused a series in the last hour. */
  refusedCount = 0;
  /** The same, but a series that is refused again and again counts about twice. */
  wantedCount = 0;
  /** The shares of the present round in these three. */
  freshGainedCount = 0;
  freshRefusedCount = 0;
  freshWantedCount = 0;

  constructor(id: number, tenant: TenantCount, name: string) {
    this.id = id;
    this.tenant = tenant;
    this.name = name;
  }

  /** How fast it would grow without limits. */
  get pressure(): number {
    return this.gainedCount + this.wantedCount;
  }

  note(gainedCount: number, refusedCount: number, wantedCount = 0): void {
    this.gainedCount += gainedCount;
    this.freshGainedCount += gainedCount;
    this.refusedCount += refusedCount;
    this.freshRefusedCount += refusedCount;
    this.wantedCount += wantedCount;
    this.freshWantedCount += wantedCount;
    if (!this.isOfRules) this.tenant.pressureMax = Math.max(this.tenant.pressureMax, this.pressure);
  }
}

export interface CountsMemory {
  readonly tableBytesMax: number;
  readonly namesBytesMax: number;
}

export class SeriesCounts {
  readonly table: ActiveTable;
  readonly tenants = new Map<string, TenantCount>();
  /** All partitions, divided by the own ones. */
  scale = 1;
  /** The number of rounds that have ended. */
  round = 0;
  /** The number of series that were ever added. */
  addedCount = 0;
  #own: Uint8Array = new Uint8Array(partitionsBytes).fill(0xff);
  readonly #metrics: (MetricCount | undefined)[] = [undefined];
  readonly #freeIds: number[] = [];
  #last: MetricCount | undefined;
  readonly #tenantsCountMax: number;
  #freeNamesBytes: number;
  /** For each earlier round of the last hour, the metrics that grew in it: id, gained, refused, wanted. */
  readonly #journal: Float64Array[] = [];
  readonly #refusedKeys = new Set<number>();
  #ruleNames: readonly string[] = [];
  #fullInRound = Number.NEGATIVE_INFINITY;

  constructor({ tableBytesMax, namesBytesMax }: CountsMemory, salt: number) {
    this.table = new ActiveTable(tableBytesMax, salt);
    this.#freeNamesBytes = Math.min(namesBytesMax, (metricIdMax * recordBytes) / 4);
    // Tenants get their records even if names have taken all room, because their limits depend on them.
    this.#tenantsCountMax = this.#freeNamesBytes / (4 * recordBytes);
  }

  /** False if some active series are missing, because the table was full. */
  get isComplete(): boolean {
    return this.round - this.#fullInRound > ageMax;
  }

  activeCountOf({ ownCount }: { readonly ownCount: number }): number {
    return Math.round(ownCount * this.scale);
  }

  isOwn(key: number): boolean {
    return holdsPartition(this.#own, partitionOfKey(key));
  }

  /** `own`: a bitmap of partitions. */
  setOwn(own: Uint8Array): void {
    let ownCount = 0;
    for (let partition = 0; partition < partitionsCount; partition++) if (holdsPartition(own, partition)) ownCount++;
    const scale = ownCount === 0 ? 0 : partitionsCount / ownCount;
    for (const metric of this.#metrics)
      if (metric) metric.ownUsualCount = Math.round((metric.ownUsualCount * this.scale) / (scale || Infinity));
    this.#own = own;
    this.scale = scale;
    this.#recount();
  }

  /** The metrics that are counted apart, because rules write them. */
  setRuleNames(names: readonly string[]): void {
    if (names.join() === this.#ruleNames.join()) return;
    this.#ruleNames = names;
    this.#recount();
  }

  /** Takes the numbers of own series that metrics had in an earlier run. */
  setUsual(ownCounts: ReadonlyMap<MetricCount, number>): void {
    for (const [metric, count] of ownCounts) [metric.ownUsualCount, metric.usualSinceRound] = [count, this.round];
    this.#recount();
  }

  noteRefused(key: number, metric: MetricCount): void {
    const keys = this.#refusedKeys;
    metric.note(0, 1, Number(!keys.has(key)));
    if (metric.wantedCount < refusedKeysMax.ofMetric && keys.size < refusedKeysMax.ofAll) keys.add(key);
  }

  metricWithId(id: number): MetricCount {
    return present(this.#metrics[id], 'metric');
  }

  /** Valid until the next `nextRound` or `setOwn`, which remove metrics without series and growth. */
  metricOf(tenantName: string, name: string): MetricCount {
    if (this.#last?.name !== name || this.#last.tenant.name !== tenantName) this.#last = this.#lookUp(tenantName, name);
    return this.#last;
  }

  #lookUp(tenantName: string, name: string): MetricCount {
    const tenant = this.tenants.get(tenantName) ?? this.#addTenant(tenantName);
    const known = tenant.metrics.get(name);
    if (known) return known;
    // A tenant takes at most half of the room that the others leave.
    const isOfRules = this.#ruleNames.includes(name);
    if (name !== '' && !isOfRules && tenant.namesBytes + bytesOf(name) > this.#freeNamesBytes)
      return this.#lookUp(tenant.name, '');
    const metric = new MetricCount(this.#freeIds.pop() ?? this.#metrics.length, tenant, name);
    metric.isOfRules = isOfRules;
    this.#metrics[metric.id] = metric;
    tenant.metrics.set(name, metric);
    tenant.namesBytes += bytesOf(name);
    this.#freeNamesBytes -= bytesOf(name);
    return metric;
  }

  #addTenant(wanted: string): TenantCount {
    const name = this.tenants.size < this.#tenantsCountMax ? wanted : '';
    const tenant = this.tenants.get(name) ?? new TenantCount(name);
    if (!this.tenants.has(name)) this.#freeNamesBytes -= bytesOf(name);
    this.tenants.set(name, tenant);
    return tenant;
  }

  /** Adds a series that is not in the table. `isGain`: it is new to the cluster, not only to this node. Returns whether it counts. */
  add(key: number, metric: MetricCount, age: number, isGain: boolean): boolean {
    if (!this.table.add(key, metric.id, age)) {
      this.#fullInRound = this.round;
      return false;
    }
    this.addedCount++;
    if (!this.isOwn(key)) return false;
    if (metric.ownCount++ < metric.ownUsualCount) metric.tenant.ownMissingCount--;
    metric.tenant[metric.isOfRules ? 'ownOfRulesCount' : 'ownCount']++;
    if (isGain) metric.note(this.scale, 0);
    return true;
  }

  /** Returns the number of series that are no longer active. */
  nextRound(): number {
    this.round++;
    if (this.round % (roundsPerHour / 2) === 0) this.#refusedKeys.clear();
    const fresh: number[] = [];
    for (const metric of this.#metrics) {
      if (metric) this.#reviseUsual(metric);
      if (!metric || metric.freshGainedCount + metric.freshRefusedCount === 0) continue;
      fresh.push(metric.id, metric.freshGainedCount, metric.freshRefusedCount, metric.freshWantedCount);
      metric.freshGainedCount = metric.freshRefusedCount = metric.freshWantedCount = 0;
    }
    this.#journal.push(Float64Array.from(fresh));
    const past = this.#journal.length < roundsPerHour ? [] : present(this.#journal.shift(), 'round');
    for (let at = 0; at < past.length; at += 4) {
      const metric = this.metricWithId(past[at] as number);
      const gainedCount = metric.gainedCount - (past[at + 1] as number);
      // Estimates are fractions, whose rounding may leave a rest.
      metric.gainedCount = gainedCount < 0.5 ? 0 : gainedCount;
      metric.refusedCount -= past[at + 2] as number;
      metric.wantedCount -= past[at + 3] as number;
    }
    const endedCount = this.table.nextRound();
    this.#recount();
    return endedCount;
  }

  #reviseUsual(metric: MetricCount): void {
    const isOld = this.round - metric.usualSinceRound > usualKeptRounds;
    if (metric.ownCount >= metric.ownUsualCount || isOld)
      [metric.ownUsualCount, metric.usualSinceRound] = [metric.ownCount, this.round];
    if (metric.wantedCount > usualRefusedFractionMax * metric.ownUsualCount * this.scale) metric.ownUsualCount = 0;
  }

  #recount(): void {
    this.#last = undefined;
    const ownCounts = new Uint32Array(this.#metrics.length);
    const isUsed = new Uint8Array(this.#metrics.length);
    this.table.visit((key, id) => {
      isUsed[id] = 1;
      if (this.isOwn(key)) ownCounts[id] = (ownCounts[id] as number) + 1;
    });
    for (const tenant of this.tenants.values()) {
      tenant.ownCount = tenant.ownOfRulesCount = tenant.ownUsualCount = tenant.ownMissingCount = tenant.pressureMax = 0;
      for (const metric of tenant.metrics.values()) {
        metric.ownCount = ownCounts[metric.id] as number;
        metric.isOfRules = this.#ruleNames.includes(metric.name);
        if (metric.isOfRules) metric.ownUsualCount = 0;
        else tenant.pressureMax = Math.max(tenant.pressureMax, metric.pressure);
        tenant[metric.isOfRules ? 'ownOfRulesCount' : 'ownCount'] += metric.ownCount;
        tenant.ownUsualCount += metric.ownUsualCount;
        tenant.ownMissingCount += Math.max(0, metric.ownUsualCount - metric.ownCount);
        if (isUsed[metric.id] === 0 && metric.gainedCount + metric.refusedCount + metric.ownUsualCount === 0)
          this.#remove(metric);
      }
      if (tenant.metrics.size > 0) continue;
      this.tenants.delete(tenant.name);
      this.#freeNamesBytes += bytesOf(tenant.name);
    }
  }

  #remove({ id, tenant, name }: MetricCount): void {
    this.#metrics[id] = undefined;
    this.#freeIds.push(id);
    tenant.metrics.delete(name);
    tenant.namesBytes -= bytesOf(name);
    this.#freeNamesBytes += bytesOf(name);
  }
}

const bytesOf = (name: string): number => recordBytes + name.length;
