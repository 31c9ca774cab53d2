// Bugs that can be planted in all nodes of a life, to show that its checks find them. Each replaces some members of an object.
import { decisions } from '../../src/cluster/index.ts';
import { Part } from '../../src/storage/part/index.ts';
import { mutants } from '../../sim/cluster/mutants.ts';

type Bug = readonly [target: object, wrong: object];

const withoutCheck: Pick<Part, 'verifying'> = {
  *verifying() {
    yield 0;
    return { derived: undefined, lacking: undefined };
  },
};

const bugs = new Map<string, Bug>([['a damaged page that is copied on', [Part.prototype, withoutCheck]]]);
for (const [name, mutant] of Object.entries(mutants))
  if (mutant.decisions) bugs.set(name, [decisions, mutant.decisions]);

/** Returns a function that takes the bug out again. */
export function plant(name: string): () => void {
  const bug = bugs.get(name);
  if (!bug) throw new Error(`no bug is called "${name}"; choose one of: ${[...bugs.keys()].join('; ')}`);
  const [target, wrong] = bug;
  const sound = Object.getOwnPropertyDescriptors(target);
  Object.assign(target, wrong);
  return () => void Object.defineProperties(target, sound);
}
