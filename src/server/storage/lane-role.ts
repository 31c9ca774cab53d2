// A thread for lanes: registers series and appends samples while the ingester waits. It has the usual priority, because writes wait, too.
import { present } from '../../base/index.ts';
import { serveLanes } from '../../storage/index.ts';
import type { RoleContext, StorageStart } from '../common/role.ts';

export function startLaneRole({ channels, ports, start }: RoleContext): void {
  serveLanes(
    present(channels['ingester'], 'channel to the ingester'),
    (start as StorageStart).modules.head,
    ports.clock,
  );
}
