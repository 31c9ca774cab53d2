// The routes that show the cluster and change its members.
import {
  type ClusterControl,
  decommissionHandler,
  mayStopHandler,
  recommissionHandler,
  removeHandler,
  roomHandler,
  statusHandler,
} from '../../api/index.ts';
import type { Clock } from '../../ports/index.ts';
import { noAnswer, type NodeRoute, plainAnswer, route } from '../common/route.ts';
import type { ClusterMember } from './member.ts';
import type { ClusterStatusPage } from './status.ts';
import { mayStopCheck } from './may-stop.ts';

interface ClusterServices {
  readonly clock: Clock;
  /** Throws on a single node, and until it has joined. */
  joinedMember(): ClusterMember;
  clusterStatus(): Promise<ClusterStatusPage>;
  /** A member asks the others first. */
  freshStatus(): Promise<ClusterStatusPage>;
  /** Rejects while samples wait to be forwarded. */
  demandNoBacklog(): Promise<void>;
}

export function clusterRoutes(services: ClusterServices): NodeRoute[] {
  const cluster: ClusterControl = {
    status: () => services.clusterStatus(),
    roomWithout: async (target) => services.joinedMember().roomWithout(target),
    async decommission(isForced, allowsFullDisk) {
      const member = services.joinedMember();
      if (!isForced) await services.demandNoBacklog();
      await member.decommission(isForced, allowsFullDisk);
    },
    recommission: async () => services.joinedMember().recommission(),
    remove: async (target, allowsFullDisk) => services.joinedMember().remove(target, allowsFullDisk),
  };
  const mayStop = mayStopCheck(services.clock, () => services.freshStatus());
  const status = statusHandler(() => cluster.status());
  const change = 'POST /api/v1/admin/cluster';
  return [
    route('read', 'GET /api/v1/status/cluster', 'The cluster as this node sees it', status, { showsOwnState: true }),
    route(
      'public',
      'GET HEAD OPTIONS /-/may-stop',
      'Reports whether it is safe to stop this node now',
      mayStopHandler(mayStop),
      {
        ...plainAnswer,
        tenancy: 'none',
      },
    ),
    route('admin', 'GET /api/v1/admin/cluster/room', 'What will no longer fit without a node', roomHandler(cluster), {
      parameters: 'node',
    }),
    route('admin', `${change}/decommission`, 'Decommissions this node', decommissionHandler(cluster), {
      parameters: 'force allow_full_disk',
      ...noAnswer,
    }),
    route(
      'admin',
      `${change}/recommission`,
      'Cancels the decommission of this node',
      recommissionHandler(cluster),
      noAnswer,
    ),
    route('admin', `${change}/remove`, 'Removes a node that will never return', removeHandler(cluster), {
      parameters: 'node allow_full_disk',
      ...noAnswer,
    }),
  ];
}
