// Times requests on servers that run together and take turns, and compares their answers.
import { hash } from 'node:crypto';
import { cpuMeter } from '../../test/support/usage.ts';
import { openClient } from '../load/client.ts';
import { progress } from '../report.ts';
import { Measurements, rotated } from '../run.ts';
import { type Started, untilIdle } from '../side-by-side.ts';
import type { Asked, Read } from './read.ts';

/** A cheap request is repeated for so long in each turn. */
const turnMsMin = 25;
/** V8 needs several requests to compile their code. Dear requests get there with fewer. */
const warmUp = { requestsMin: 8, msMin: 100, msMax: 800 };

export class Survey {
  readonly measurements = new Measurements();
  readonly rounds: number;
  differingCount = 0;
  readonly #names: RegExp;

  constructor(names: RegExp, rounds: number) {
    this.#names = names;
    this.rounds = rounds;
  }

  chosen<Load extends { readonly name: string }>(stage: string, loads: readonly Load[]): Load[] {
    return loads.filter(({ name }) => this.#names.test(`${stage}: ${name}`));
  }

  add(stage: string, name: string, unit: string, { peer }: Started, value: number): void {
    this.measurements.add(`Q8 ${stage}: ${name}`, unit, peer.name, value);
  }

  async measure(stage: string, group: readonly Started[], reads: readonly Read[], endMs: number): Promise<void> {
    progress(`Q8 ${stage}`);
    await untilIdle(group);
    for (const read of this.chosen(stage, reads)) {
      const able = group.filter(({ peer }) => !read.lackedBy?.includes(peer.name));
      await withClients(able, endMs, async (servers) => {
        await this.#compare(`${stage}: ${read.name}`, read, servers);
        for (const asked of servers) if (asked.peer.isOurs) await warm(read, asked);
        for (let round = 0; round < (read.hasOneTurn ? 1 : this.rounds); round++)
          for (const asked of rotated(servers, round))
            this.add(stage, read.name, 'ms', asked, await cpuMsOf(read, asked));
      });
    }
  }

  compare(what: string, group: readonly Started[], read: Read, endMs: number): Promise<void> {
    return withClients(group, endMs, (servers) => this.#compare(what, read, servers));
  }

  /** Our versions must agree in every byte, and with Prometheus in the summary. VictoriaMetrics has rules of its own. */
  async #compare(what: string, read: Read, servers: readonly Asked[]): Promise<void> {
    const hashes = new Map<string, string>();
    const summaries = new Map<string, string>();
    for (const asked of servers) {
      const { name, isOurs } = asked.peer;
      const answer = (await read.ask(asked)).answer();
      if (isOurs && !read.isUnsteady) hashes.set(name, hash('sha256', answer).slice(0, 16));
      if (read.summaryOf && name !== 'victoriametrics') summaries.set(name, read.summaryOf(answer));
    }
    const differing = [hashes, summaries].find((each) => new Set(each.values()).size > 1);
    if (!differing) return;
    this.differingCount++;
    progress(`ANSWERS DIFFER: ${what}: ${[...differing].map(([name, text]) => `${name}: ${text}`).join('; ')}`);
  }
}

export async function withClients(
  group: readonly Started[],
  endMs: number,
  use: (servers: readonly Asked[]) => Promise<void>,
): Promise<void> {
  const servers = group.map((each) => ({ ...each, client: openClient(each.server.url), endMs, requestsCount: 0 }));
  await use(servers);
  await Promise.all(servers.map(({ client }) => client.close()));
}

async function warm(read: Read, asked: Asked): Promise<void> {
  if (read.isCommand) return;
  const startedMs = performance.now();
  for (let count = 0; ; count++) {
    const spentMs = performance.now() - startedMs;
    if (spentMs > (count < warmUp.requestsMin ? warmUp.msMax : warmUp.msMin)) return;
    await read.ask(asked);
  }
}

/** For one request, as the mean of a turn. */
async function cpuMsOf(read: Read, asked: Asked): Promise<number> {
  const usedMs = cpuMeter(asked.server.pid);
  let count = 0;
  let commandsMs = 0;
  for (const endMs = performance.now() + turnMsMin; performance.now() < endMs; count++)
    commandsMs += (await read.ask(asked)).commandCpuMs ?? 0;
  return (usedMs() + commandsMs) / count;
}
