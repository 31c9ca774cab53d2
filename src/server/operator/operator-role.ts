// The worker that parses the files of the Prometheus Operator. It ends after each reading.
import { RpcPeer } from '../../base/index.ts';
import type { RoleContext } from '../common/role.ts';
import { generatedParser } from './generated-file.ts';

export async function startOperatorRole({ channel }: RoleContext): Promise<void> {
  void new RpcPeer(channel, generatedParser);
}
