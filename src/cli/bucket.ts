// `timbala bucket …`: asks a running node for the stores in its bucket, and has a lost one removed.
import type { ListedStore, RemovedStore } from '../server/index.ts';
import { minuteText, sizeText, tableRows } from '../base/index.ts';
import { askApi, nodeAt } from '../client/index.ts';
import type { BucketCommand } from './bucket-arguments.ts';
import { type ConfirmPorts, demandYes } from './confirm.ts';

/** Throws COMMAND_INVALID, CLUSTER_NOT_REACHED, and the errors of the node. */
export async function runBucketCommand(
  { store, httpAddress, isConfirmed }: BucketCommand,
  ports: ConfirmPorts,
): Promise<void> {
  const { print } = ports;
  const node = nodeAt(httpAddress);
  const stores = await askApi<ListedStore[]>(node, 'admin/bucket/stores', new URLSearchParams(), 'admin');
  if (store === undefined) return print(stores.length > 0 ? tableOf(stores) : 'No node has objects in the bucket.\n');
  const chosen = stores.find((each) => each.store === store);
  // The node refuses the others, and says why.
  if (chosen && !chosen.isOwn && !isConfirmed) {
    print(
      `${tableOf([chosen])}If that node still runs, or its data directory is ever started again, it loses its old samples.\n`,
    );
    await demandYes(ports, 'remove these objects', 'nothing was removed');
  }
  const form = new URLSearchParams({ store });
  const { removedBytes, keptBytes } = await askApi<RemovedStore>(node, 'admin/bucket/remove', form, 'admin');
  const kept = keptBytes > 0 ? ` ${sizeText(keptBytes)} stay as long as other nodes need them.` : '';
  print(`Removed ${sizeText(removedBytes)}.${kept}\n`);
}

function tableOf(stores: readonly ListedStore[]): string {
  const rows = stores.map(({ store, node, isOwn, isMember, isGivenUp, startedMs, sizeBytes, neededBytes }) => [
    store,
    // Anyone who may write to the bucket can choose this text.
    node.replaceAll(/\p{Cc}/gu, ' '),
    isOwn ? 'this node' : isGivenUp ? 'given up' : isMember ? 'member' : 'not in this cluster',
    minuteText(startedMs),
    sizeText(sizeBytes),
    neededBytes > 0 ? sizeText(neededBytes) : '-',
  ]);
  return `${tableRows([['ID', 'NODE', 'STATE', 'LAST START', 'SIZE', 'NEEDED BY OTHERS'], ...rows]).join('\n')}\n`;
}
