// The series that one evaluator has written, and that still need a later sample or a stale marker.
//
// The node that writes a sample sees to it that one of the two follows. Another owner can't: it may have gone on without these results,
// because both evaluated a slot, or this one was late, or has made up for a missed slot.
import { type Labels, unionOf } from '../model/index.ts';
import type { RuleGroup } from './definitions.ts';
import type { EvaluationPorts } from './ports.ts';
import { endsOf } from './results.ts';
import { completionsOf, seriesAt } from './stored-state.ts';

interface Written {
  readonly timeMs: number;
  readonly outputs: readonly Labels[];
}

export class OpenSeries {
  /** By the id of the rule. */
  readonly #written = new Map<string, Written>();

  of(id: string): readonly Labels[] {
    return this.#written.get(id)?.outputs ?? [];
  }

  timeMsOf(id: string): number | undefined {
    return this.#written.get(id)?.timeMs;
  }

  /** Notes the outputs of a rule, whose other series have got markers at this time. */
  note(id: string, { timeMs, outputs }: Written): void {
    // A marker does not replace a value of the same time.
    const all = this.timeMsOf(id) === timeMs ? unionOf(outputs, this.of(id)) : outputs;
    if (all.length > 0) this.#written.set(id, { timeMs, outputs: all });
    else this.forget(id);
  }

  forget(id: string): void {
    this.#written.delete(id);
  }

  /** To be called when a later slot is stored, at `storedMs`. Ends the series of earlier times that the next result of their rule lacks. */
  async handOver(group: RuleGroup, storedMs: number, ports: EvaluationPorts): Promise<void> {
    const { storage, clock, room } = ports;
    const open = group.rules.flatMap((rule) => {
      const written = this.#written.get(rule.id);
      return written && written.timeMs < storedMs ? { rule, ...written } : [];
    });
    const searches = open.map(({ rule, timeMs }) => ({ id: rule.id, fromMs: timeMs + 1 }));
    const completions = await completionsOf(group, searches, clock.nowMs(), ports);
    for (const [index, { rule, outputs, timeMs }] of open.entries()) {
      const nextMs = completions[index]?.[0]?.timeMs;
      if (nextMs !== undefined) {
        const next = await seriesAt(group, rule, nextMs, ports).finally(() => room?.settle(group, rule, undefined));
        const ends = endsOf(outputs, next, nextMs);
        if (ends.length > 0) await storage.append(ends);
      }
      // The completion of a rule without results may come after that of its slot.
      if (nextMs !== undefined || storedMs - timeMs > 2 * group.intervalMs) this.forget(rule.id);
    }
  }
}
