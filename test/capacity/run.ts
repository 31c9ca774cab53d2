// The two courses of the trial of capacity, and their phases. Each phase prints its figures as soon as it ends, because a run takes hours.
import { setTimeout as sleep } from 'node:timers/promises';
import { handlerOf, metricOf, metricsCount, selectorOf, selectorsOfMetric } from '../../bench/load/fleet.ts';
import { metricsAt, post } from '../../bench/node-calls.ts';
import { errorMessage, hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { windowSettleMs } from '../../src/storage/windows.ts';
import { usageDuring } from '../support/usage.ts';
import { type Fleet, intervalMs } from './fleet.ts';
import { type Guard, inGib } from './machine.ts';
import type { LogLine, Member } from './member.ts';

export const scrapesOf = { window: 72, restart: 60 } as const;
export type Course = keyof typeof scrapesOf;

/** Threads with less of a phase's CPU time are not listed. */
const listedFractionMin = 0.01;
const scrapesPerReport = 12;
const seriesPerCount = 100_000;
/** Sums cost as much again as counts, so only some metrics get them. */
const metricsPerSum = 8;
const replayMsMax = 3 * hourMs;
/** A merge takes at least this fraction of a processor. The member looks for one every 15 s. */
const busyFractionMin = 0.5;
const idleSecondsMax = 45;

const secondsOf = (timeMs: number): string => String(timeMs / secondMs);

export class CapacityRun {
  /** The CPU time of each phase so far. */
  readonly cpuSeconds = new Map<string, number>();
  /** Broken promises. */
  readonly faults: string[] = [];
  readonly panels = { askedCount: 0, failedCount: 0, slowestMs: 0 };
  readonly #fleet: Fleet;
  readonly #member: Member;
  readonly #guard: Guard;

  constructor(fleet: Fleet, member: Member, guard: Guard) {
    this.#fleet = fleet;
    this.#member = member;
    this.#guard = guard;
  }

  async window(): Promise<void> {
    await this.#load(scrapesOf.window);
    const isEnded = this.#member.log().some(({ event, reason }) => event === 'generation-frozen' && reason !== 'lanes');
    if (!isEnded) this.faults.push('no generation has ended under load');
    await this.#flush();
    await this.#phase('merge', () => this.#merge());
    await this.#phase('count', () => this.#account());
  }

  async restart(): Promise<void> {
    const { node } = this.#member;
    await this.#load(scrapesOf.restart);
    this.#guard.look();
    await node.kill();
    await node.spawn();
    await this.#phase('replay', () => node.ready(replayMsMax));
    await this.#flush();
    await this.#phase('count', () => this.#account());
  }

  async #load(scrapesCount: number): Promise<void> {
    const fleet = this.#fleet;
    const { node } = this.#member;
    const scrape = (): Promise<void> => fleet.scrape(node.url, (timeMs) => this.#member.reach(timeMs));
    await node.spawn();
    await node.ready();
    await this.#phase('first scrape', scrape);
    const further = async (): Promise<void> => {
      while (fleet.scrapesCount < scrapesCount) {
        await Promise.all([this.#drawPanels(fleet.endMs), scrape()]);
        if (fleet.scrapesCount % scrapesPerReport === 0)
          console.log(`  ${fleet.scrapesCount} scrapes, in ${inGib(node.process.memory().residentBytes)}`);
      }
    };
    await this.#phase('further scrapes', further, fleet.seriesCount * (scrapesCount - 1));
    const page = await (await fetch(`${node.url}/metrics`)).text();
    for (const line of page.match(/^timbala_(write_refusals|lane_busy)_total.* [1-9]\d*$/gm) ?? [])
      console.log(`  ${line}`);
    const metric = await metricsAt(node.url);
    const [evaluated, failed] = ['evaluations', 'evaluation_failures'].map((name) =>
      metric(`timbala_rule_${name}_total`),
    );
    console.log(`  ${evaluated} evaluations of rules, of which ${failed} failed`);
    if (evaluated === 0 || failed !== 0) this.faults.push('rules have failed, or did not run');
  }

  /** A dashboard of one pod and one handler, and the lists that its editor asks for. */
  async #drawPanels(endMs: number): Promise<void> {
    const range = { start: secondsOf(endMs - hourMs), end: secondsOf(endMs) };
    const panel = (query: string) => ['query_range', { ...range, step: secondsOf(intervalMs), query }] as const;
    const pod = selectorOf([this.#fleet.podsCount - 1]);
    for (const [path, parameters] of [
      panel(`sum by (status) (rate(${pod}[10m]))`),
      panel(`topk(5, rate(${metricOf(9)}{handler="${handlerOf(0)}"}[10m]))`),
      ['labels', range],
      ['label/job/values', range],
    ] as const) {
      const startMs = performance.now();
      this.panels.askedCount++;
      await this.#member.ask(path, parameters).catch((error: unknown) => {
        if (this.panels.failedCount++ === 0) this.faults.push(`a panel has failed: ${errorMessage(error)}`);
      });
      this.panels.slowestMs = Math.max(this.panels.slowestMs, performance.now() - startMs);
    }
  }

  #flush(): Promise<void> {
    return this.#phase('flush', () => post(this.#member.node.url, '/internal/flush'));
  }

  /** Lets the time pass after which no more samples are expected for the window, and waits for the merge that the member then begins. */
  async #merge(): Promise<void> {
    const member = this.#member;
    const fleet = this.#fleet;
    member.reach(fleet.endMs + windowSettleMs + minuteMs);
    const isOfWindow = ({ event, samplesCount }: LogLine): boolean =>
      event === 'parts-merged' && Number(samplesCount) >= fleet.samplesCount / 2;
    for (let idleCount = 0; !member.log().some(isOfWindow);) {
      const before = member.node.process.cpuSeconds();
      await sleep(secondMs);
      idleCount = member.node.process.cpuSeconds() - before < busyFractionMin ? idleCount + 1 : 0;
      if (idleCount > idleSecondsMax) throw new Error('the member is idle, and has not merged the window');
    }
  }

  async #account(): Promise<void> {
    const fleet = this.#fleet;
    const totalOf = async (name: string, metric: number): Promise<number> => {
      let total = 0;
      for (const selector of selectorsOfMetric(metric, Math.ceil(seriesPerCount / fleet.podsCount))) {
        const query = `sum(${name}_over_time(${selector}[${fleet.endMs - fleet.startMs + 1}ms]))`;
        const data = await this.#member.ask('query', { query, time: secondsOf(fleet.endMs) });
        total += Number((data as { result: { value: [number, string] }[] }).result[0]?.value[1] ?? 0);
      }
      return total;
    };
    let foundCount = 0;
    for (let metric = 0; metric < metricsCount; metric++) {
      const count = await totalOf('count', metric);
      foundCount += count;
      if (count !== fleet.samplesCount / metricsCount) this.faults.push(`${metricOf(metric)} has ${count} samples`);
      if (metric % metricsPerSum === 0 && (await totalOf('sum', metric)) !== fleet.sums[metric])
        this.faults.push(`the values of ${metricOf(metric)} are not those that were sent`);
    }
    console.log(`  found ${foundCount} of ${fleet.samplesCount} samples`);
  }

  /** `samplesCount`: those that the phase deals with, if they are not all so far. */
  async #phase(name: string, work: () => Promise<unknown>, samplesCount?: number): Promise<void> {
    const { process: running } = this.#member.node;
    const startMs = performance.now();
    const before = running.cpuSeconds();
    const usage = await usageDuring(running.pid, work);
    const total = running.cpuSeconds() - before;
    this.cpuSeconds.set(name, total);
    const threads = Array.from(
      Map.groupBy(usage.values(), (thread) => thread.name),
      ([thread, all]) => ({ thread, seconds: all.reduce((sum, each) => sum + each.cpuSeconds, 0) }),
    )
      .filter(({ seconds }) => seconds >= listedFractionMin * total)
      .sort((a, b) => b.seconds - a.seconds);
    const microseconds = (1e6 * total) / (samplesCount ?? this.#fleet.samplesCount);
    console.log(
      `${name}: ${((performance.now() - startMs) / secondMs).toFixed(0)} s, and ${total.toFixed(0)} s of CPU time, ` +
        `which is ${microseconds.toPrecision(3)} µs a sample; ${inGib(running.memory().residentBytes)} at its end\n` +
        `  ${threads.map(({ thread, seconds }) => `${thread} ${seconds.toFixed(0)} s`).join(', ')}`,
    );
  }
}
