// The routes that list the stores in the bucket, and remove a lost one.
import { readChangeParameters, successAnswer } from '../../api/index.ts';
import { type RpcPeer, TimbalaError } from '../../base/index.ts';
import type { HttpHandler } from '../../ports/index.ts';
import type { StoreInBucket } from '../../storage/index.ts';
import type { ClusterStatusPage } from '../cluster/status.ts';
import { type NodeRoute, route } from '../common/route.ts';
import type { CompactorHandlers } from '../storage/ingester-protocol.ts';

export interface BucketUser {
  readonly compactor: RpcPeer<CompactorHandlers>;
  clusterStatus(): Promise<ClusterStatusPage>;
}

export interface ListedStore extends Omit<StoreInBucket, 'member'> {
  readonly isMember: boolean;
}

export function bucketRoutes({ compactor, clusterStatus }: BucketUser): NodeRoute[] {
  const memberStores = async (): Promise<string[]> => {
    const { members, state } = await clusterStatus();
    if (state === 'searching') throw new TimbalaError('CLUSTER_NOT_JOINED', 'this node has not found its cluster');
    return members.flatMap((member) => (member.state === 'removed' || member.state === 'left' ? [] : member.store));
  };
  const list: HttpHandler = async (request) => {
    await readChangeParameters(request, {});
    const members = await memberStores();
    const stores = await compactor.call('bucketStores', undefined);
    return successAnswer(
      stores.map(({ member, ...store }): ListedStore => ({ ...store, isMember: members.includes(member) })),
    );
  };
  const remove: HttpHandler = async (request) => {
    const store = (await readChangeParameters(request, { once: ['store'] })).get('store') ?? '';
    return successAnswer(await compactor.call('giveUpStore', { store, members: await memberStores() }));
  };
  return [
    route('admin', 'POST /api/v1/admin/bucket/stores', 'The data directories that have objects in the bucket', list),
    route('admin', 'POST /api/v1/admin/bucket/remove', 'Removes the objects of a lost data directory', remove, {
      parameters: 'store',
    }),
  ];
}
