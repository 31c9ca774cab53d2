// The load of the trial of capacity: pods with 2,000 series each, which are scraped every 100 s, one after the other. A twentieth of them
// is replaced each hour. The fleet keeps account of what the member has acknowledged.
import { openClient } from '../../bench/load/client.ts';
import { metricsCount, ScrapeBody, seriesPerScrape } from '../../bench/load/fleet.ts';
import { sendBody } from '../../bench/load/sender.ts';
import { hourMs, secondMs } from '../../src/base/index.ts';

export const intervalMs = 100 * secondMs;
const replacedFractionPerHour = 1 / 20;
const connectionsCount = 8;

/** Two of three counters stand still, as in real exporters. The others rise unevenly. No value is 0, so each sample changes a sum. */
function valueOf(pod: number, index: number, age: number): number {
  if (index % 3 !== 0) return index;
  const pace = 1 + ((index + pod) % 97);
  return 1 + index + age * pace + ((Math.imul(index + 7919 * pod + 104_729 * age, 0x9e3779b1) >>> 16) % pace);
}

export class Fleet {
  readonly podsCount: number;
  readonly startMs: number;
  /** Scrapes of all pods so far. */
  scrapesCount = 0;
  /** How often a request was refused, and sent again. */
  refusalsCount = 0;
  /** For each metric, the sum of its values. They are whole numbers, so it is exact in any order. */
  readonly sums = new Float64Array(metricsCount);

  constructor(podsCount: number, startMs: number) {
    this.podsCount = podsCount;
    this.startMs = startMs;
  }

  get seriesCount(): number {
    return this.podsCount * seriesPerScrape;
  }

  get samplesCount(): number {
    return this.seriesCount * this.scrapesCount;
  }

  /** All samples so far are older. */
  get endMs(): number {
    return this.startMs + this.scrapesCount * intervalMs;
  }

  /** The pod at a place of the fleet, and how often it was scraped before. The places take turns to get a new pod. */
  #podAt(place: number): { readonly pod: number; readonly age: number } {
    const replacedAt = Math.ceil((((place + 1) / this.podsCount / replacedFractionPerHour) * hourMs) / intervalMs);
    const age = this.scrapesCount - replacedAt;
    return age < 0 ? { pod: place, age: this.scrapesCount } : { pod: this.podsCount + place, age };
  }

  /** Sends the next scrape of all pods, as fast as the member takes it. `reach` learns each time before its samples are sent. */
  async scrape(url: string, reach: (timeMs: number) => void): Promise<void> {
    let next = 0;
    const connection = async (): Promise<void> => {
      const client = openClient(url);
      const body = new ScrapeBody();
      while (next < this.podsCount) {
        const place = next++;
        const timeMs = this.endMs + Math.floor((place / this.podsCount) * intervalMs);
        reach(timeMs);
        const refusalsCount = await sendBody(client, this.#fill(body, place, timeMs));
        this.refusalsCount += refusalsCount;
      }
      await client.close();
    };
    await Promise.all(Array.from({ length: connectionsCount }, connection));
    this.scrapesCount++;
  }

  #fill(body: ScrapeBody, place: number, timeMs: number): Uint8Array {
    const { pod, age } = this.#podAt(place);
    const { sums } = this;
    return body.with(pod, timeMs, (index) => {
      const value = valueOf(pod, index, age);
      sums[index % metricsCount] = (sums[index % metricsCount] as number) + value;
      return value;
    });
  }
}
