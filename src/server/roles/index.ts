// The roles of workers by name. Each thread loads only the code of its own role: the ingester does not load PromQL.
import { TimbalaError } from '../../base/index.ts';
import type { RoleContext } from './role.ts';

export type { RoleContext, NodeModules, StorageStart, ThreadPorts } from './role.ts';

/** Resolves when the role serves its channel. Throws the errors of storage when it opens. */
export async function startRole(name: string, context: RoleContext): Promise<void> {
  if (name === 'ingester') return (await import('./ingester.ts')).startIngesterRole(context);
  if (name === 'front') return (await import('./front.ts')).startFrontRole(context);
  if (name === 'compactor') return (await import('./compactor.ts')).startCompactorRole(context);
  if (name === 'lane') return (await import('./lane.ts')).startLaneRole(context);
  if (name === 'writer') return (await import('./writer.ts')).startWriterRole(context);
  if (name === 'query') return (await import('./query.ts')).startQueryRole(context);
  if (name === 'replica') return (await import('./replica.ts')).startReplicaRole(context);
  if (name === 'pieces') return (await import('./pieces.ts')).startPiecesRole(context);
  if (name === 'shares') return (await import('./shares.ts')).startSharesRole(context);
  if (name === 'gossip') return (await import('./gossip.ts')).startGossipRole(context);
  if (name === 'otlp') return (await import('./otlp.ts')).startOtlpRole(context);
  if (name === 'passwords') return (await import('./passwords.ts')).startPasswordRole(context);
  throw new TimbalaError('ROLE_UNKNOWN', name);
}
