// `timbala lost …`: shows the parts that a node or cluster can't read, and has them given up.
import type { LostPart, RunningStore } from '../backup/index.ts';
import { count, minuteText, tableRows, TimbalaError } from '../base/index.ts';
import { type ConfirmPorts, demandYes } from './confirm.ts';
import type { LostCommand } from './lost-arguments.ts';

const states: Readonly<Record<LostPart['cause'], string>> = {
  damaged: 'damaged on the disk',
  unflushed: 'not written by a flush',
  missing: 'objects missing',
  wrong: 'objects wrong',
  away: 'bucket unreachable',
};

/** Throws BUCKET_UNAVAILABLE, COMMAND_INVALID, CLUSTER_NOT_REACHED, RESTORE_MEMBER_AWAY, and the errors of the node. */
export async function runLostCommand(
  { action, isConfirmed }: LostCommand,
  store: Pick<RunningStore, 'place' | 'lostParts' | 'giveUp'>,
  ports: ConfirmPorts,
): Promise<void> {
  const { print } = ports;
  const { parts, away } = await store.lostParts();
  if (away.length > 0) print(`Not asked, because ${store.place} can't reach them: ${away.join(', ')}.\n`);
  if (parts.length === 0) return print(`${store.place} knows of no data file that it can't read.\n`);
  print(tableOf(parts));
  if (action === 'list') return;
  // Every moved part is in the list then, and an outage of a minute would cost them all.
  if (parts.some(({ cause }) => cause === 'away')) {
    const what = 'the bucket is unreachable and may still have these data files, so nothing was given up';
    const remedy = 'Wait until it responds. If it is permanently lost, configure an empty bucket in timbala.bucket';
    throw new TimbalaError('BUCKET_UNAVAILABLE', `${what}. ${remedy}`);
  }
  if (!isConfirmed) {
    print('Their samples are then gone without a warning, unless another member or a backup has them.\n');
    await demandYes(ports, 'give these data files up', 'nothing was given up');
  }
  print(`Gave up ${count(await store.giveUp(parts), 'data file')}.\n`);
}

function tableOf(parts: readonly LostPart[]): string {
  const rows = parts.map(({ member, id, minTimeMs, maxTimeMs, samplesCount, cause }) => [
    member,
    String(id),
    minuteText(minTimeMs),
    minuteText(maxTimeMs),
    samplesCount.toLocaleString('en'),
    states[cause],
  ]);
  // The text of a failure comes from the bucket's server.
  const reason = parts[0]?.reason.replaceAll(/\p{Cc}/gu, ' ');
  return `${tableRows([['NODE', 'FILE', 'FROM', 'TO', 'SAMPLES', 'STATE'], ...rows]).join('\n')}\nThe first of them: ${reason}.\n`;
}
