// Keeps an import from bringing back what is deleted while it runs. A delete hides only the samples that are stored before it.
//
// An import stops as soon as one of its own samples matches such a delete, and other deletes leave it alone. The node itself tells a piece
// of a new delete. A write hears of none, so the import asks now and then, and keeps the requests since it has last asked.
import { deleteText, type RememberedDelete, type RunningStore } from '../../backup/index.ts';
import { fallBackTo, hasCode, mib, secondMs } from '../../base/index.ts';
import { askApi, type AskedNode } from '../../client/index.ts';
import { SelectorBudget, storedTenant, tenantLabel } from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import { parseSelector } from '../../promql/parse/index.ts';
import { isSelected } from '../../storage/index.ts';
import { seriesIn, unwrapSnappy, visitSamples, type WriteVersion } from '../../wire/index.ts';
import { ImportRefusal } from '../refusal.ts';
import { isInRanges } from '../time-ranges.ts';

type Request = readonly [body: Uint8Array, version: WriteVersion];

/** The Storage page lists a delete for as little as 15 seconds. */
const lookIntervalMs = 5 * secondMs;
const keptBytesMax = 128 * mib;

/** The deletes that are pending, which needs only the role `read`. None if the user may not see them either. */
async function deletesOfPage(node: AskedNode): Promise<RememberedDelete[]> {
  type Shown = { readonly selectors: string[]; readonly startMs: number | null; readonly endMs: number | null };
  const page = await askApi<{ deletes: Shown[] }>(node, 'status/storage').catch(fallBackTo({ deletes: [] }));
  return page.deletes.map(({ selectors, startMs, endMs }) => ({
    id: JSON.stringify([selectors, startMs, endMs]),
    selectors: selectors.map((text) => parseSelector(text, new SelectorBudget('kept'))),
    startMs: startMs ?? -Infinity,
    endMs: endMs ?? Infinity,
  }));
}

export class DeleteWatch {
  /** The ids of the deletes that were made before the import. */
  readonly knownIds: readonly string[];
  readonly #list: () => Promise<readonly RememberedDelete[]>;
  readonly #tenant: string;
  readonly #clock: Clock;
  readonly #later = new Map<string, RememberedDelete>();
  /** The requests that a delete which is not known yet may precede. */
  readonly #requests = new Set<Request>();
  readonly #underWay = new Set<Request>();
  #keptBytes = 0;
  #lookedMs: number;

  /** `admin`: the store, which knows all deletes, and those that it has just listed. */
  static async open(
    admin: { readonly store: RunningStore; readonly deletes: readonly RememberedDelete[] } | undefined,
    node: AskedNode,
    tenant: string,
    clock: Clock,
  ): Promise<DeleteWatch> {
    const list = async () => (admin ? (await admin.store.facts()).deletes : deletesOfPage(node));
    return new DeleteWatch(list, admin?.deletes ?? (await list()), tenant, clock);
  }

  private constructor(
    list: () => Promise<readonly RememberedDelete[]>,
    known: readonly RememberedDelete[],
    tenant: string,
    clock: Clock,
  ) {
    this.knownIds = known.map(({ id }) => id);
    this.#list = list;
    this.#tenant = tenant;
    this.#clock = clock;
    this.#lookedMs = clock.monotonicMs();
  }

  /** The deletes since the import has begun. */
  get later(): RememberedDelete[] {
    return [...this.#later.values()];
  }

  /** Throws IMPORT_REFUSED, like the other methods. */
  note(deletes: readonly RememberedDelete[]): void {
    for (const each of deletes) if (!this.knownIds.includes(each.id)) this.#later.set(each.id, each);
    for (const request of this.#requests) this.#demandUndeleted(request);
  }

  async look(): Promise<void> {
    const ended = this.#requests.difference(this.#underWay);
    this.#lookedMs = this.#clock.monotonicMs();
    this.#keptBytes = 0;
    this.note(await this.#list());
    for (const request of ended) this.#requests.delete(request);
  }

  async guard(request: Request, write: () => Promise<void>): Promise<void> {
    this.#keptBytes += request[0].length;
    if (this.#keptBytes > keptBytesMax || this.#clock.monotonicMs() - this.#lookedMs > lookIntervalMs) {
      // A write waits longer for a node that restarts. Its request stays until a later look.
      await this.look().catch((error: unknown) => {
        if (!hasCode(error, 'BACKUP_INTERRUPTED')) throw error;
      });
    }
    this.#demandUndeleted(request);
    this.#requests.add(request);
    this.#underWay.add(request);
    await write().finally(() => this.#underWay.delete(request));
  }

  #demandUndeleted([body, version]: Request): void {
    if (this.#later.size === 0) return;
    for (const series of seriesIn(unwrapSnappy(body, Infinity), version)) {
      const labels = series.labels.with(tenantLabel, storedTenant(this.#tenant));
      for (const each of this.#later.values()) {
        if (!isSelected(each.selectors, labels)) continue;
        visitSamples(series, version, (timeMs) => {
          if (isInRanges([each], timeMs)) throw deletedMeanwhile([each]);
        });
      }
    }
  }
}

export function deletedMeanwhile(deletes: readonly RememberedDelete[]): ImportRefusal {
  const lines = [
    'the source has samples that were deleted while the import ran, so it has stopped:',
    ...deletes.map((each) => `  ${deleteText(each)}`),
    'The last seconds may have brought some back. Run the import again, and repeat the delete when it has ended; ' +
      'or repeat the delete now, and leave the samples out with --start, --end or --only',
  ];
  return new ImportRefusal(lines);
}
