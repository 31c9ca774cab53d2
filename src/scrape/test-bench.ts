// One scraper in virtual time, with storage, files and servers that a test controls. Test-only.
import assert from 'node:assert/strict';
import { SimRandom } from '../../sim/random.ts';
import { filesOf, jobsOf, type WrittenSample, writtenSamples } from '../../sim/scrape/written.ts';
import { SimWorld } from '../../sim/world.ts';
import { mib, TimbalaError } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { NodeHashes } from '../node/index.ts';
import type { DnsAddress, StreamingClient } from '../ports/index.ts';
import { TestLog } from '../server/test-node.ts';
import { loadTestModule } from '../wasm/test-modules.ts';
import { unwrapSnappy } from '../wire/index.ts';
import { Scraper } from './scraper.ts';

export class ScrapeBench {
  readonly world = new SimWorld(1);
  readonly files: Record<string, string> = {};
  readonly variables: Record<string, string> = {};
  /** By host. Any other host is a target with `answerOf`. */
  readonly servers = new Map<string, StreamingClient['get']>();
  readonly log = new TestLog();
  readonly stored: WrittenSample[] = [];
  readonly scraper: Scraper;
  records: DnsAddress[] | 'ETIMEOUT' | 'ENOTFOUND' = [];
  answerOf = (_host: string, _path: string): string => 'm 1\n';
  isStorageAway = false;
  /** Reading large scrapes back takes long. */
  isDiscarding = false;
  onWrite = (_samples: readonly WrittenSample[], _upsCount: number): unknown => undefined;
  readFailure: Error | undefined;
  aheadMs = 0;
  presentMs: number | undefined;

  constructor(memoryBytes = 64 * mib, members = [''], discoveryBytes = 64 * mib) {
    const { clock } = this.world;
    this.scraper = new Scraper({
      clock: { ...clock, nowMs: () => clock.nowMs() + this.aheadMs },
      log: this.log,
      random: new SimRandom(1),
      hashes: new NodeHashes(),
      files: { ...filesOf(this.files), variable: (name) => this.variables[name] },
      kernel: loadTestModule('scrape'),
      userAgent: '',
      memoryBytes,
      discoveryBytes,
      limitPresent: (timeMs) => (this.presentMs = timeMs),
      members: {
        view: async (known) => ({
          aheadMs: 0,
          topology: known ? undefined : { hash: 'h', self: members[0] ?? '', orders: [members] },
        }),
        tell() {},
      },
      client: {
        post: () => assert.fail(),
        lookUp: async () =>
          Array.isArray(this.records)
            ? this.records
            : Promise.reject(new Error('no answer', { cause: { code: this.records } })),
        get: async (url, options, signal, listener) => {
          const server = this.servers.get(url.host);
          if (server) return server(url, options, signal, listener);
          listener.onHead(
            200,
            (name) => ({ 'content-type': 'text/plain', date: new Date(clock.nowMs()).toUTCString() })[name] ?? '',
          );
          listener.onData(Buffer.from(this.answerOf(url.host, url.pathname)));
          return undefined;
        },
      },
      storage: {
        read: (_, wanted, fromMs, toMs) => this.#read(wanted, fromMs, toMs),
        append: async (_, body, upsCount) => {
          if (this.isStorageAway) throw new TimbalaError('STORE_FULL', 'the disk is full');
          const samples = this.isDiscarding ? [] : writtenSamples(unwrapSnappy(body, mib));
          await this.onWrite(samples, upsCount);
          for (const sample of samples) this.stored.push(sample);
          return [];
        },
      },
    });
  }

  async *#read(wanted: Labels, fromMs: number, toMs: number): AsyncGenerator<WrittenSample[]> {
    if (this.readFailure) throw this.readFailure;
    yield this.stored.filter(
      ({ labels, timeMs, value }) =>
        value !== 'stale' &&
        timeMs >= fromMs &&
        timeMs <= toMs &&
        wanted.entries().every(([name, text]) => labels.get(name) === text),
    );
  }

  async run(durationMs: number, job?: object): Promise<void> {
    if (job)
      void this.scraper.follow(
        jobsOf(JSON.stringify({ scrape_configs: [{ job_name: 'j', scrape_interval: '10s', ...job }] })),
        Labels.empty,
      );
    await this.world.runSettledUntil(() => false, durationMs);
  }

  get instances(): string[] {
    return [...(this.scraper.pools.get('j')?.targets.values() ?? [])].map(({ labels }) => labels.get('instance'));
  }

  get problems(): string {
    return this.scraper.watch
      .problems()
      .map(({ what }) => what)
      .join('\n');
  }

  get marked(): string[] {
    return [...new Set(this.stored.filter(({ value }) => value === 'stale').map(({ labels }) => labels.metricName))];
  }

  up(instance = 'a'): WrittenSample[] {
    return this.stored.filter(({ labels }) => labels.metricName === 'up' && labels.get('instance') === instance);
  }
}
