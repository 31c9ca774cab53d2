// What the commands of backups use of the machine, and how they reach the origins that an operator names.
import { type BackupList, type Destination, openBackup, type SpanOrigin, type ScratchPorts } from '../backup/index.ts';
import { dayText } from '../base/index.ts';
import type { OpenObjectStore, Random } from '../ports/index.ts';
import type { ProgressPorts } from './progress.ts';
import type { NamedOrigin } from './backup-arguments.ts';

export interface BackupPorts extends ProgressPorts {
  readonly random: Random;
  /** Writes to stdout. */
  readonly print: (text: string) => void;
  /** Resolves with the line that is typed. Undefined: there is no terminal. */
  readonly ask?: ((question: string) => Promise<string>) | undefined;
  readonly openObjects: OpenObjectStore;
  /** Throws CLUSTER_NOT_REACHED if the address is invalid. */
  readonly connect: (httpAddress: string) => Destination;
  /** A new, empty directory, which is removed when the command ends. */
  readonly openScratch: () => Promise<ScratchPorts>;
}

export async function openOrigin(named: NamedOrigin, ports: BackupPorts): Promise<SpanOrigin> {
  if (typeof named === 'string') return ports.connect(named);
  const objects = await ports.openObjects(named.place, 'read');
  const origin = await openBackup(objects, named.name);
  const { name, state, warnings, held = [] } = origin.list;
  for (const warning of warnings)
    ports.tell(`Backup ${name} ${state === 'partial' ? 'is partial' : 'has a warning'}: ${warning}.\n`);
  for (const each of held)
    ports.tell(`Backup ${name} lacks samples that have vanished. Backup ${each.name} had them.\n`);
  if (origin.fullerName)
    ports.tell(
      `${shortenedText(origin.list, origin.fullerName)} To get them too, restore with --backup=${origin.fullerName}.\n`,
    );
  return origin;
}

export function shortenedText({ name, retainedFromMs }: BackupList, fullerName: string): string {
  const day = dayText(retainedFromMs);
  return `Backup ${name} lacks the samples before ${day}, because --retention has hidden them. Backup ${fullerName} has them.`;
}
