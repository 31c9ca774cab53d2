// Cluster documents on simulated nodes: changes while machines crash and links fail, and rule files during a rollout.
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import { type DocumentChange, FilePublisher } from '../../src/documents/index.ts';
import type { Process } from './process.ts';
import { type Case, Stage } from './stage.ts';

const changeOf = (group: string, text: string, isFromFile = false): DocumentChange => ({
  name: `rules/default/n/${group}`,
  text,
  isFromFile,
  recordedNames: [],
});

const processOf = ({ cluster }: Stage, name: string): Process =>
  present(cluster.machines.get(name)?.process, 'a running process');

function demand({ cluster }: Stage, holds: boolean, what: string): void {
  if (!holds) cluster.checker.fail('documents', cluster.world.nowMs, what);
}

async function startAndJoin(stage: Stage, name: string): Promise<void> {
  const { cluster } = stage;
  cluster.start(name, [...cluster.machines.keys()]);
  await cluster.world.runSettledUntil(() => processOf(stage, name).node?.state.isServing === true, minuteMs);
}

/** One node at a time is killed, cut off or wiped. The last acknowledged text of a document, or a later one, ends up on all nodes. */
export const changedUnderFaults: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3 + (seed % 3));
  const { cluster } = stage;
  const { random, network } = cluster;
  const names = [...cluster.machines.keys()];
  /** By document: the texts that may be in force. A refused change may still take effect. */
  const allowed = new Map<string, { acknowledged: string; readonly refused: string[] }>();
  for (let round = 0; round < 6; round++) {
    const victim = present(cluster.some(names), 'a machine');
    const fault = random.below(3);
    cluster.world.schedule(random.below(60), () => (fault === 0 ? cluster.isolate(victim) : cluster.crash(victim)));
    for (let count = 0; count < 3; count++) {
      const asked = cluster.machines.get(present(cluster.some(names), 'a machine'))?.process;
      const change = changeOf(`g${random.below(2)}`, random.below(4) === 0 ? '' : `text ${round}.${count}`);
      let isAcknowledged = false;
      const spread = asked?.node?.documents?.spread(() => asked.documents.change(() => [change]));
      spread?.then(() => (isAcknowledged = asked?.endpoint.isAlive === true)).catch(() => undefined);
      await stage.pass(2 * secondMs);
      const entry = allowed.get(change.name) ?? { acknowledged: '', refused: [] };
      allowed.set(change.name, entry);
      if (isAcknowledged) entry.acknowledged = change.text;
      else entry.refused.push(change.text);
    }
    network.heal();
    if (fault === 2 && cluster.mayLoseStore(victim)) cluster.wipe(victim, names);
    await startAndJoin(stage, victim);
  }
  const isLevel = (): boolean => new Set(names.map((name) => processOf(stage, name).documents.hash)).size === 1;
  demand(stage, await cluster.world.runSettledUntil(isLevel, minuteMs), 'the documents of the nodes stay different');
  for (const [name, { acknowledged, refused }] of allowed) {
    const text = processOf(stage, 'n0').documents.get(name)?.text ?? '';
    demand(
      stage,
      [acknowledged, ...refused].includes(text),
      `${name} is "${text}", and "${acknowledged}" was acknowledged`,
    );
  }
  return stage.end();
};

/** New files reach one node first. Then a node restarts with the old ones, and an empty one starts with them. */
export const restartedWithOldFiles: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const publish = async (name: string, text: string): Promise<void> => {
    const publisher = new FilePublisher(processOf(stage, name).documents, plant?.publishesAlways ?? false);
    const files = { global: undefined, rules: [changeOf('g', text, true)] };
    await stage.finish(publisher.publish(files, present(stage.node(name).documents, 'the exchange of documents')));
  };
  const demandAll = (text: string): void => {
    const texts = cluster.nodes.map(({ state }) =>
      processOf(stage, state.name)
        .documents.present.map((each) => each.text)
        .join(),
    );
    demand(
      stage,
      texts.every((each) => each === text),
      `the nodes have ${texts.join(', ')}, and not ${text}`,
    );
  };
  for (const name of ['n0', 'n1', 'n2']) await publish(name, 'old');
  demandAll('old');
  await publish('n0', 'new');
  cluster.crash('n1');
  await startAndJoin(stage, 'n1');
  await publish('n1', 'old');
  demandAll('new');
  cluster.wipe('n2', ['n0', 'n1']);
  await startAndJoin(stage, 'n2');
  await publish('n2', 'old');
  demandAll('new');
  await publish('n1', 'newer');
  demandAll('newer');
  return stage.end();
};
