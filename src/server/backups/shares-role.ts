// The share worker: does this node's work for backups and restores. It has the low priority of the compactor.
import { RpcPeer, type Served, Transferred } from '../../base/index.ts';
import { decodeSelectors, surveyStore, totalOfExtent, totalsOfArea } from '../../storage/index.ts';
import type { ShareMethods } from './share-protocol.ts';
import { openRolePieces } from '../storage/role-reader.ts';
import type { RoleContext } from '../common/role.ts';

export async function startSharesRole(role: RoleContext): Promise<void> {
  role.ports.lowerThreadPriority(10);
  const { reader, files } = await openRolePieces(role);
  const handlers: Served<ShareMethods> = {
    survey: () => surveyStore(reader, role.ports.clock.nowMs()),
    total: ({ extent, of }) => totalOfExtent(reader, extent, of),
    areaTotals: ({ extent, selectors }) => totalsOfArea(reader, extent, decodeSelectors(selectors)),
    make: async ({ id, extent, unreadableIds }) => ({
      fileSizes: await files.make(id, extent, true, unreadableIds),
      totals: await files.totalsOf(id),
    }),
    makeShare: ({ id, arrivedId, partitions }) => files.makeShare(id, arrivedId, partitions),
    read: ({ id, chunk }) => {
      const bytes = files.read(id, chunk);
      return new Transferred(bytes, [bytes.buffer]);
    },
    receive: ({ id, fileSizes }) => files.receive(id, fileSizes),
    write: ({ id, chunk, bytes }) => files.write(id, chunk, bytes),
    sift: ({ id, extent, tombstoneSeq, sieve }) => files.sift(id, extent, tombstoneSeq, sieve),
    release: ({ id }) => files.release(id),
  };
  void new RpcPeer(role.channel, handlers);
}
