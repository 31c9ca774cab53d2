// The password worker. A check with bcrypt takes at least a tenth of a second of CPU time, which would block the main
// thread.
import { compareSync } from 'bcryptjs';
import type { PasswordHandlers } from '../../access/index.ts';
import { RpcPeer } from '../../base/index.ts';
import type { RoleContext } from '../common/role.ts';

export async function startPasswordRole({ channel }: RoleContext): Promise<void> {
  const handlers: PasswordHandlers = { isRight: ({ password, hash }) => compareSync(password, hash) };
  void new RpcPeer(channel, handlers);
}
