// A forwarder in virtual time, on a simulated disk, with receivers whose responses a test decides.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { filesOf, type WrittenSample, writtenSamples } from '../../sim/scrape/written.ts';
import type { Problem } from '../../src/api/index.ts';
import { kib, mib, secondMs } from '../../src/base/index.ts';
import { type EntryReport, Forwarder } from '../../src/forward/index.ts';
import { withFile } from '../../src/forward/queue/files.ts';
import { Labels } from '../../src/model/index.ts';
import { NodeHashes } from '../../src/node/index.ts';
import { type HttpClient, type HttpClientAnswer, sleep } from '../../src/ports/index.ts';
import { parseNodeFile } from '../../src/server/sections.ts';
import { forwardProblems } from '../../src/server/forward/problems.ts';
import { encodeWriteRequest, packRequest, unwrapSnappy, wrapSnappy, type WriteVersion } from '../../src/wire/index.ts';
import { oneSample, TestLog } from '../fixtures/server/node.ts';
import { SnappyKernel } from '../../src/wasm/index.ts';
import { loadTestModule } from '../fixtures/wasm/modules.ts';

export const startMs = Date.UTC(2026, 0, 1);

export const names = (count: number): string[] => Array.from({ length: count }, (_, index) => `m${index}`);

/** Each entry has its name as its host, unless it has a URL. Its key `pushed` goes to `timbala.forward`. */
export const forwarding = (entries: Readonly<Record<string, object>>) => {
  const all = Object.entries(entries as Record<string, { readonly pushed?: boolean }>);
  return {
    remote_write: all.map(([name, entry]) => ({ name, url: `http://${name}`, ...entry, pushed: undefined })),
    timbala: { forward: all.map(([name, { pushed }]) => ({ name, ...(pushed && { pushed }) })) },
  };
};

export const parsedFile = (yaml: string) => parseNodeFile('p.yml', { ...filesOf({ 'p.yml': yaml }), checkTls() {} });

/** A disk with a queue from test/golden/forwarding/. */
export function goldenDisk(fileName: string): SimDisk {
  const golden = readFileSync(new URL(`../golden/forwarding/${fileName}`, import.meta.url), 'utf8');
  const disk = new SimDisk();
  for (const [name, hex] of Object.entries<string>(JSON.parse(golden)))
    withFile(disk, name, 'write', (file) => file.write(Buffer.from(hex, 'hex'), 0));
  return disk;
}

/** This disk's segments take about five batches. */
export const smallDisk = (): SimDisk => Object.assign(new SimDisk(), { capacityBytes: 64 * kib });

export type SiteResponse = number | Partial<HttpClientAnswer> | 'hang';

export class ForwardSite {
  readonly log = new TestLog();
  readonly files: Record<string, string> = {};
  /** By host. */
  readonly accepted = new Map<string, WrittenSample[]>();
  readonly requests: { readonly atMs: number; readonly samples: readonly WrittenSample[]; readonly text: string }[] =
    [];
  /** What a response takes, besides a few milliseconds. */
  roundTripMs = 0;
  respond = (_samples: readonly WrittenSample[], _host: string): SiteResponse => 204;
  clock = new SimClock(startMs);
  disk: SimDisk;
  forwarder: Forwarder;
  tenants: readonly string[] = [];
  #entries: Record<string, object> = {};
  readonly #memoryBytes: number;
  readonly #isMember: boolean;

  constructor(
    entries: Record<string, object> = { central: {} },
    disk = new SimDisk(),
    memoryBytes = 16 * mib,
    isMember = false,
  ) {
    this.#isMember = isMember;
    this.disk = disk;
    this.#memoryBytes = memoryBytes;
    this.forwarder = this.#open();
    this.follow(entries);
  }

  #open(): Forwarder {
    const { clock, disk, log } = this;
    const post: HttpClient['post'] = async (url, _type, body, timeoutMs) => {
      const request = Buffer.from(unwrapSnappy(body as Uint8Array, 32 * mib));
      const { host } = new URL(url);
      const samples = writtenSamples(request);
      const given = this.respond(samples, host);
      this.requests.push({ atMs: clock.nowMs(), samples, text: samples.length === 0 ? String(request) : '' });
      if (given === 'hang') return sleep(clock, timeoutMs).then(() => Promise.reject(new Error('no response')));
      // Requests that are under way together arrive in any order.
      await sleep(clock, this.roundTripMs + 1 + ((this.requests.length * 7) % 10));
      if (given === 204) this.accepted.getOrInsert(host, []).push(...samples);
      return { status: typeof given === 'number' ? given : 500, headers: {}, body: '', ...(given as object) };
    };
    return new Forwarder({
      clock,
      disk,
      log,
      client: { post, get: () => assert.fail(), lookUp: () => assert.fail() },
      files: filesOf(this.files),
      hashes: new NodeHashes(),
      snappy: new SnappyKernel(loadTestModule('snappy')),
      userAgent: '',
      isMember: this.#isMember,
      memoryBytes: this.#memoryBytes,
      onTenants: (tenants) => (this.tenants = tenants),
    });
  }

  follow(entries: Record<string, object>, labels: Record<string, string> = {}): void {
    this.#entries = entries;
    this.forwarder.follow(parsedFile(JSON.stringify(forwarding(entries))).settings.forward.entries, Labels.of(labels));
  }

  /** The old process ends with its clock. */
  restart(disk = this.disk, entries = this.#entries): void {
    this.clock = new SimClock(this.clock.nowMs());
    this.disk = disk;
    this.forwarder = this.#open();
    this.follow(entries);
  }

  /** Queues one batch for each list of metrics, at once. With `instances`, each is the scrape of that target. */
  add(
    lists: readonly (readonly string[])[],
    { timeMs = this.clock.nowMs(), tenant = 'default', isOfRules = false, instances = [] as readonly string[] } = {},
  ): void {
    const batchOf = (names: readonly string[], index: number) => {
      const target = { job: 'j', ...(instances[index] && { instance: instances[index] }) };
      const request = encodeWriteRequest(names.map((name) => oneSample({ ...target, __name__: name }, timeMs, 1)));
      return { tenant, isOfRules, queuedMs: this.clock.nowMs(), packed: packRequest(request) };
    };
    this.forwarder.append(lists.map(batchOf));
  }

  /** Queues a sender's request, of which storage has accepted these times. */
  push(request: Uint8Array, fromMs = this.clock.nowMs(), toMs = fromMs, version: WriteVersion = 1): void {
    const pushed = { version, times: { fromMs, toMs } };
    this.forwarder.append([{ tenant: 'default', queuedMs: this.clock.nowMs(), pushed, body: wrapSnappy(request) }]);
  }

  addMetadata(metrics: readonly string[]): void {
    const request = encodeWriteRequest(
      [],
      metrics.map((metric) => ({ metric, type: 'gauge', help: '', unit: '' })),
    );
    this.forwarder.append([
      { tenant: 'default', isOfRules: false, queuedMs: this.clock.nowMs(), packed: packRequest(request) },
    ]);
  }

  /** Requests that are about to leave do so before the time moves. */
  async advance(durationMs: number): Promise<void> {
    await this.clock.advance(0);
    await this.clock.advance(durationMs);
  }

  /** Returns the times of the scrapes. */
  async scrape(count: number, names = ['m'], intervalMs = secondMs): Promise<number[]> {
    const timesMs: number[] = [];
    while (timesMs.length < count) {
      timesMs.push(this.clock.nowMs());
      this.add([names]);
      await this.advance(intervalMs);
    }
    return timesMs;
  }

  timesAt(host = 'central', metric = 'm'): number[] {
    return (this.accepted.get(host) ?? []).flatMap(({ labels, timeMs }) =>
      labels.metricName === metric ? timeMs : [],
    );
  }

  get entry(): EntryReport {
    return this.forwarder.report().entries[0] ?? assert.fail('there is no entry');
  }

  /** Only those above 0. */
  get counts(): Record<string, number> {
    return Object.fromEntries(Object.entries(this.entry.counts).filter(([, count]) => count > 0));
  }

  /** As an operator sees them. */
  get problems(): Problem[] {
    return forwardProblems(this.forwarder.report(), 'all', 'p.yml');
  }

  get gapReasons(): string[] {
    return this.forwarder.report().gaps.map(({ reason }) => reason);
  }

  /** Asserts that each of these scrapes has arrived, or lies in a gap. Returns those that have not arrived. */
  missingAmong(timesMs: readonly number[]): number[] {
    const missing = [...new Set(timesMs).difference(new Set(this.timesAt()))];
    const { gaps } = this.forwarder.report();
    assert.deepEqual(
      missing.filter((timeMs) => !gaps.some(({ fromMs, toMs }) => timeMs >= fromMs && timeMs <= toMs)),
      [],
    );
    return missing;
  }
}
