// A front: decodes writes for a busy ingester.
import { present } from '../../base/index.ts';
import { serveFront } from '../../storage/index.ts';
import type { RoleContext, StorageStart } from '../common/role.ts';

export function startFrontRole({ start, channels, ports }: RoleContext): void {
  const ingester = present(channels['ingester'], 'channel to the ingester');
  serveFront(ingester, (start as StorageStart).modules.wire, ports.clock);
}
