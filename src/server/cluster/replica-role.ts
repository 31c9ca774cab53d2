// The replica worker: reads this node's parts and head for the cluster's protocols and for other nodes. It never
// evaluates the query of a client, so other nodes never wait for one.
import { serveReplicaReader } from '../../distributed/index.ts';
import { readerForReplica } from '../../distributed/read/index.ts';
import { jobPolicies } from '../../scheduler/index.ts';
import { engineKernels } from '../../wasm/index.ts';
import { QueryMemory } from '../query/memory.ts';
import { openRoleReader } from '../storage/role-reader.ts';
import type { RoleContext, StorageStart } from '../common/role.ts';

/** serveReplicaReader serves its channel, and connectReplicaReader is the client. */
export async function startReplicaRole(role: RoleContext): Promise<void> {
  role.ports.lowerThreadPriority(5);
  const { memory, modules } = role.start as StorageStart;
  const reader = await openRoleReader(role, memory.queryCacheBytesMax);
  const shared = new QueryMemory(role);
  serveReplicaReader(
    role.channel,
    readerForReplica(reader, role.ports.clock, engineKernels(modules, memory.querySumsBytesMax), () =>
      shared.forAnswer(jobPolicies.read.memory.first),
    ),
  );
}
