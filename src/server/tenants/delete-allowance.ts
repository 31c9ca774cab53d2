// Each delete costs every node a flush. So a tenant gets only a few in an hour, at each node. Operators are not counted.
import { hourMs, minuteMs, TimbalaError } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';

const deletesPerHourMax = 10;

export class DeleteAllowance {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Those of the last hour, the oldest first. */
  #recent: { readonly tenant: string; readonly atMs: number }[] = [];

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Counts a delete, also if it then fails. Throws DELETES_TOO_FREQUENT. */
  take(tenant: string): void {
    const nowMs = this.#clock.monotonicMs();
    this.#recent = this.#recent.filter(({ atMs }) => atMs > nowMs - hourMs);
    const oldest = this.#recent.filter((each) => each.tenant === tenant).at(-deletesPerHourMax);
    if (!oldest) return void this.#recent.push({ tenant, atMs: nowMs });
    const waitMinutes = Math.ceil((oldest.atMs + hourMs - nowMs) / minuteMs);
    throw new TimbalaError(
      'DELETES_TOO_FREQUENT',
      `a tenant may delete ${deletesPerHourMax} times an hour; nothing was deleted. Try again in ${waitMinutes} min`,
    );
  }
}
