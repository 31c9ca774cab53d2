// The node of a command that acts for a tenant. It first asks which tenant the node has taken, because a node of 0.10.0
// ignores the header of a user who is not bound. The command would then read or change the tenant `default`.
import { TimbalaError } from '../base/index.ts';
import { defaultTenant } from '../model/index.ts';
import { answerFailure, type AskedNode, askNode, nodeAt, notReached } from './asked-node.ts';

const tenantHeader = 'x-scope-orgid';

/** The tenants for which the node takes the requests, as its answers name them. Throws CLUSTER_NOT_REACHED. */
export async function tenantsAt(node: AskedNode): Promise<readonly string[]> {
  // Any route of tenants will do. The answer names them even if the user has no role for it.
  const { status, headers, body } = await askNode(node, '/api/v1/format_query?query=1');
  if (status === 401) throw notReached(node, answerFailure(node, status, body.toString(), 'read'));
  return headers.get(tenantHeader)?.split('|') ?? [];
}

/** Throws CLUSTER_NOT_REACHED and TENANT_REFUSED. */
export async function tenantNode({
  httpAddress,
  tenant,
}: {
  readonly httpAddress: string;
  readonly tenant?: string | undefined;
}): Promise<AskedNode> {
  const plain = nodeAt(httpAddress);
  if (tenant === undefined) return plain;
  const node = { ...plain, headers: { ...plain.headers, [tenantHeader]: tenant } };
  const taken = await tenantsAt(node);
  if ((taken.join() || defaultTenant) === tenant) return node;
  const has = taken.length === 0 ? 'has no tenant' : `has the tenants ${taken.join(', ')}`;
  const remedy = `Use a token from timbala token create NAME --role=ROLE --tenant=${tenant}`;
  throw new TimbalaError('TENANT_REFUSED', `${node.url}: this user ${has}; nothing was done. ${remedy}`);
}
