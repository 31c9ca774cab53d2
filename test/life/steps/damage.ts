// A step with a failing disk: a node is filled while one of its senders has damaged pages that nobody has noticed yet.
import { errorMessage, hourMs, secondMs, type SeededRandom } from '../../../src/base/index.ts';
import { isPartDamage, openPart, pagesMagic, PartCaches, partFile } from '../../../src/storage/part/index.ts';
import { kernel, plainPart } from '../../fixtures/storage/parts.ts';
import { readFile } from '../../../src/storage/read-file.ts';
import { pick } from '../life.ts';
import type { Machine } from '../machine.ts';
import { Violation } from '../surroundings.ts';
import { mayStop } from './events.ts';
import type { Step } from './step.ts';

/** The directories of the finished parts whose values are not in the bucket. */
const localParts = ({ disk }: Machine): string[] =>
  disk
    .list('parts')
    .map(({ name }) => `parts/${name}`)
    .filter((directory) => /\/\d+$/.test(directory) && disk.exists(partFile.pages(directory)));

function flipBit({ disk }: Machine, path: string, random: SeededRandom): void {
  const bytes = readFile(disk, path);
  const at = pagesMagic.length + random.below(bytes.length - pagesMagic.length);
  const file = disk.open(path, 'write');
  file.write(Uint8Array.of((bytes[at] as number) ^ (1 << random.below(8))), at);
  file.sync();
  file.close();
}

/** Queries would not show the damage, because they turn to other copies. */
function checkParts(machine: Machine): void {
  try {
    for (const directory of localParts(machine)) {
      using part = openPart(machine.disk, directory, kernel, new PartCaches());
      plainPart(part);
    }
  } catch (error) {
    throw isPartDamage(error) ? new Violation('damage', `${machine.host} has got ${errorMessage(error)}`) : error;
  }
}

/** The failing disk is replaced at the end, because later steps rely on three sound copies. */
export const fillBesideDamage: Step = async (scene) => {
  const { life, site, random } = scene;
  const filled = site.anyNode(random);
  if (!site.isCluster || site.isTroubled || !(await mayStop(scene, filled))) return undefined;
  const failing = pick(
    random,
    site.machines.filter((machine) => machine !== filled),
  );
  for (const directory of localParts(failing)) flipBit(failing, partFile.pages(directory), random);
  failing.hasFailingDisk = true;
  const untilYes = async (machine: Machine, path: string): Promise<void> => {
    const isYes = async (): Promise<boolean> => {
      for (const each of site.machines) if (!each.isUp) await site.start(each);
      return (await site.ask(machine, `GET ${path}`))?.status === 200;
    };
    if (!(await life.around.soon(isYes, hourMs))) throw new Violation('recovery', `${machine.host}${path} says no`);
  };
  for (const machine of [filled, failing]) {
    await untilYes(machine, '/-/may-stop');
    machine.kill();
    machine.wipe();
    await untilYes(machine, '/-/ready');
    await life.around.wait(3 * secondMs);
    checkParts(machine);
  }
  await life.checkAnswers(site, false, filled);
  return `${filled.host} is filled while ${failing.host} has damaged pages, whose disk is then replaced too`;
};
