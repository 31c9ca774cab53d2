// Whether a cluster may make backups in a place. It may not if the place is another cluster's, if another copy of this node uses it, or if
// it has lost the backups that the cluster remembers there. `--take-over` overrules all three.
//
// A cluster inherits the place of a single node that has become its member, under the condition on which that node could have gone on:
// no other copy of it has begun a backup there.
import { hasCode, TimbalaError } from '../base/index.ts';
import { getIfThere, type ObjectStore } from '../ports/index.ts';
import type { Recalled, RunningOrigin } from './contracts.ts';
import type { History } from './history.ts';
import { findLists } from './list.ts';
import { sha256Of } from './saved-piece.ts';

const ownerKey = 'owner';
const takeOver = '`timbala backup --to=LOCATION --take-over` once';

interface Owner {
  readonly id: string;
  readonly key: string;
  /** For the next owner, if `ownerKey` can't be replaced. */
  readonly nextKey: string;
}

export class Ownership {
  readonly #objects: ObjectStore;
  readonly #origin: RunningOrigin;
  readonly #id: string;

  constructor(objects: ObjectStore, origin: RunningOrigin, id: string) {
    this.#objects = objects;
    this.#origin = origin;
    this.#id = id;
  }

  /**
   * Returns the ids of the nodes from which the cluster has grown. Writes nothing to the place.
   * Throws BACKUP_OTHER_OWNER, BACKUP_PLACE_LOST.
   */
  async check(history: History): Promise<string[]> {
    const { grownFrom = [] } = (await this.#inspect(history, false)).recalled;
    return grownFrom.map(({ id }) => id);
  }

  /** For a run. Returns its `runsCount`, which the node has on disk by then. Throws as `check` does. */
  async claim(history: History, takesOver: boolean): Promise<number | undefined> {
    const { owner, recalled } = await this.#inspect(history, takesOver);
    if (owner?.id !== this.#id) await this.#writeOwner(owner);
    if (recalled.runsCount === undefined) return undefined;
    const runsCount = Math.max(recalled.runsCount, this.#runsCountIn(history)) + 1;
    await this.#origin.remember({ runsCount });
    return runsCount;
  }

  /** To be called when the place has a list of this cluster. It has one for ever, because no prune removes the last. */
  async note(): Promise<void> {
    await this.#origin.remember({ place: await this.#hash() });
  }

  /** A run writes its count to the node before its list, and the place to the node after it. This reads them the other way round. */
  async #inspect(history: History, takesOver: boolean): Promise<{ owner: Owner | undefined; recalled: Recalled }> {
    const objects = this.#objects;
    const recalled = await this.#origin.remember({});
    const owner = await this.#readOwner();
    if (takesOver) return { owner, recalled };
    const former = recalled.grownFrom?.find(({ id }) => id === owner?.id);
    if (owner && owner.id !== this.#id && !former) throw this.#foreign(owner, recalled);
    if (this.#runsCountIn(history, former?.id) > ((former ?? recalled).runsCount ?? Infinity)) {
      throw new TimbalaError(
        'BACKUP_OTHER_OWNER',
        `${objects.place} has a backup that another copy of this node has made, so the disk was cloned ` +
          'or rolled back. Give a clone its own backup location. If this node replaces the other copy, ' +
          `restore the newest backup first, and then run ${takeOver}`,
      );
    }
    if (!recalled.places.includes(await this.#hash())) {
      // The backups of release 0.3.0.
      if (owner && history.lists.length > 0) await this.note();
    } else if (!owner || (history.lists.length === 0 && (await findLists(objects)).length === 0)) {
      throw new TimbalaError(
        'BACKUP_PLACE_LOST',
        `${objects.place} has lost the earlier backups of this cluster, so nothing was written. Check that its file system is ` +
          `mounted, or that it is the right bucket. If the backups are permanently lost, run ${takeOver}`,
      );
    }
    return { owner, recalled };
  }

  /** An empty cluster at the address of a lost one must not push its backups out, nor must a copy. */
  #foreign({ id, key }: Owner, { copyOf }: Recalled): TimbalaError {
    const { place } = this.#objects;
    const what =
      id === copyOf
        ? `this node's data directory is a copy or has moved, and ${place} has the backups of the original`
        : `${place}/${key} says that these are the backups of the node or cluster ${JSON.stringify(id)}, and this is ${this.#id}`;
    const remedy =
      `If this one replaces the other, restore any missing samples, and then run ${takeOver}. If it should be a ` +
      'member of the other, restart it with --peers. Otherwise choose another backup location';
    return new TimbalaError('BACKUP_OTHER_OWNER', `${what}. ${remedy}`);
  }

  #runsCountIn({ lists }: History, id = this.#id): number {
    return lists.reduce((most, { origin, runsCount = 0 }) => (origin === id ? Math.max(most, runsCount) : most), 0);
  }

  /** Nodes remember a place by this hash, so that they do not store its address. */
  async #hash(): Promise<string> {
    const { server = '', place } = this.#objects;
    return (await sha256Of(Buffer.from(`${server} ${place}`))).slice(0, 32);
  }

  /** The successors of an owner count only while `ownerKey` names that one, because release 0.3.0 just replaces it. */
  async #readOwner(): Promise<Owner | undefined> {
    const first = await this.#idAt(ownerKey);
    if (first === undefined) return undefined;
    const keyOf = (number: number): string => `owners/${first.replaceAll(/[^\da-f]/g, '')}-${number}`;
    let owner = { id: first, key: ownerKey };
    for (let number = 1; ; number++) {
      const id = await this.#idAt(keyOf(number));
      if (id === undefined) return { ...owner, nextKey: keyOf(number) };
      owner = { id, key: keyOf(number) };
    }
  }

  async #idAt(key: string): Promise<string | undefined> {
    const bytes = await getIfThere(this.#objects, key);
    return bytes ? Buffer.from(bytes.subarray(0, 64)).toString('latin1').trim() : undefined;
  }

  async #writeOwner(before: Owner | undefined): Promise<void> {
    const bytes = Buffer.from(`${this.#id}\n`);
    await this.#objects.put(ownerKey, bytes).catch((error: unknown) => {
      if (!before || !hasCode(error, 'OBJECTS_DENIED')) throw error;
    });
    // The bucket has not replaced it, or this cluster had successors in an earlier time as the owner.
    const after = before && (await this.#readOwner());
    if (after && after.id !== this.#id) await this.#objects.put(after.nextKey, bytes);
  }
}
