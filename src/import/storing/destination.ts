// What an import learns about its node before it stores anything: its replica labels, its retention, and whether it takes pieces.
import type { RememberedDelete, RunningStore } from '../../backup/index.ts';
import { errorText, hasCode, reportIfBug } from '../../base/index.ts';
import {
  askApi,
  type AskedNode,
  connectRunning,
  demandNode,
  flagsOf,
  nodeAt,
  replicaLabelsIn,
  tenantNode,
  tenantsAt,
} from '../../client/index.ts';
import { limitsName } from '../../documents/index.ts';
import { type Limits, readStoredLimits } from '../../limits/index.ts';
import { type ClosedPast, defaultTenant } from '../../model/index.ts';
import type { Clock, Random } from '../../ports/index.ts';
import { parseDuration } from '../../promql/numbers/index.ts';
import { DeleteWatch } from './delete-watch.ts';

export interface ImportTarget {
  /** With the header of the tenant. */
  readonly node: AskedNode;
  readonly tenant: string;
  readonly clock: Clock;
  /** The store's methods fail unless the user has their roles. */
  readonly store: RunningStore;
  /** Or why no pieces can be sent. */
  readonly admin: AdminAccess | string;
  readonly deletes: DeleteWatch;
  /** The time that is closed for this user. */
  readonly closed: ClosedPast | undefined;
  /** Empty if the node does not tell them, as one of 0.10.0 to the user of a tenant. */
  readonly replicaLabels: readonly string[];
  /** The period of `--retention`. Infinite if the node does not tell it. */
  readonly retentionMs: number;
  /** The node's time when the import began. The clock of this machine may be wrong. */
  readonly nowMs: number;
}

/** What only an admin may know and do. */
export interface AdminAccess {
  readonly limits: Limits | undefined;
  readonly deletes: readonly RememberedDelete[];
  /** The node's time, and that before which it hides samples. */
  readonly nowMs: number;
  readonly retainedFromMs: number;
}

/** Finds a wrong address at once, instead of after minutes of attempts. Throws IMPORT_REFUSED. */
export async function openTarget(
  order: Parameters<typeof tenantNode>[0],
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  hasBlocks: boolean,
): Promise<ImportTarget> {
  const node = await tenantNode(order);
  const { closed, flags = await flagsOf(node) } = await demandNode(node, clock);
  const retentionMs = parseDuration(flags['storage.tsdb.retention.time'] ?? '0s') || Infinity;
  const [tenant = defaultTenant] = await tenantsAt(node);
  const store = connectRunning(order.httpAddress, clock, random);
  const admin = hasBlocks ? await openAdmin(store, nodeAt(order.httpAddress)) : 'a text has no blocks';
  const deletes = await DeleteWatch.open(
    typeof admin === 'string' ? undefined : { store, deletes: admin.deletes },
    node,
    tenant,
    clock,
  );
  return {
    node,
    tenant,
    store,
    admin,
    deletes,
    clock,
    closed,
    retentionMs,
    nowMs: Number(flags['time'] ?? clock.nowMs()),
    replicaLabels: replicaLabelsIn(flags),
  };
}

/**
 * Earlier samples are past retention, or will be once the node stores a current one. A node counts age from its newest stored sample, which
 * may be one that this import has brought. So its own horizon can move back, and return later.
 */
export const horizonOf = (
  { retentionMs, nowMs }: ImportTarget,
  admin?: Pick<AdminAccess, 'nowMs' | 'retainedFromMs'>,
): number => Math.max((admin?.nowMs ?? nowMs) - retentionMs, admin?.retainedFromMs ?? -Infinity);

/** `plain`: the node without a tenant. Resolves with the reason if this user can send no pieces. */
async function openAdmin(store: RunningStore, plain: AskedNode): Promise<AdminAccess | string> {
  try {
    // Storing no deletes changes nothing, and needs what storing pieces needs.
    await store.storeDeletes([]);
    const { nowMs, retainedFromMs, deletes } = await store.facts();
    return { nowMs, retainedFromMs, deletes, limits: await limitsOf(plain) };
  } catch (error) {
    reportIfBug(error);
    return hasCode(error, 'CLUSTER_NOT_REACHED') ? 'data files need the role admin' : errorText(error);
  }
}

async function limitsOf(node: AskedNode): Promise<Limits | undefined> {
  if (!(await askApi<{ name: string }[]>(node, 'documents')).some(({ name }) => name === limitsName)) return undefined;
  const { text } = await askApi<{ text: string }>(node, `documents?name=${limitsName}`);
  return readStoredLimits(text, limitsName).limits;
}
