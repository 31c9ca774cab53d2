// What all discoveries share. A source that fails keeps its last targets.
import { errorText } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { sleep } from '../../ports/index.ts';
import type { ClientPorts } from '../client.ts';
import type { ScrapePorts } from '../contracts.ts';
import type { WorkPacer } from '../pacer.ts';
import type { ScrapeJob } from '../settings/index.ts';

export interface TargetSource {
  /** Undefined until its first answer. The list and each item stay the same objects while they do not change. */
  readonly found: readonly Labels[] | undefined;
  /** Empty if its last attempt has worked. Has no secret. */
  readonly failure: string;
  stop?(): void;
}

export interface SourcePorts extends ClientPorts, Pick<ScrapePorts, 'log'> {
  readonly pacer: WorkPacer;
  onChange(): void;
}

export const targetsOfGroups = (
  groups: ScrapeJob['static_configs'],
  origin: Readonly<Record<string, string>> = {},
): Labels[] =>
  groups.flatMap(({ targets, labels }) => {
    const common = Labels.of([...labels, ...Object.entries(origin)]);
    return targets.map((address) => common.with('__address__', address));
  });

/** For a part of the name of a label. */
export const sanitized = (text: string): string => text.replaceAll(/\W/gu, '_');

/** Resolves to undefined if nothing has changed. It may report a failure of a part, and still return targets. */
export type Poll = (stop: AbortSignal, fail: (reason: string) => void) => Promise<readonly Labels[] | undefined>;

/** Sooner than usual after a failure. */
const repeatMsMax = 15_000;

export class PolledSource implements TargetSource {
  found: readonly Labels[] | undefined;
  failure = '';
  readonly #stop = new AbortController();

  /** `name`: for failures. */
  constructor(name: string, everyMs: number, poll: Poll, ports: SourcePorts) {
    void this.#run(name, everyMs, poll, ports);
  }

  stop(): void {
    this.#stop.abort();
  }

  async #run(name: string, everyMs: number, poll: Poll, { clock, log, onChange }: SourcePorts): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      let failure = '';
      const fail = (reason: unknown): undefined => void (failure ||= `${name}: ${errorText(reason)}`);
      const found = await poll(signal, fail).catch(fail);
      if (signal.aborted) return;
      const hasChanged = (found !== undefined && this.#take(found)) || failure !== this.failure;
      if (failure && failure !== this.failure) log.warn('targets-not-discovered', { reason: failure });
      this.failure = failure;
      if (hasChanged) onChange();
      await sleep(clock, failure ? Math.min(everyMs, repeatMsMax) : everyMs);
    }
  }

  /** Returns whether they differ from the last ones. */
  #take(found: readonly Labels[]): boolean {
    const known = new Map(this.found?.map((labels) => [labels.key(), labels]));
    const next = found.map((labels) => known.get(labels.key()) ?? labels);
    if (next.length === this.found?.length && next.every((labels, index) => labels === this.found?.[index]))
      return false;
    this.found = next;
    return true;
  }
}
