// Members in virtual time, whose kubelets bring rule files at different moments.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../sim/world.ts';
import { mib, minuteMs } from '../../base/index.ts';
import { DocumentSet, FilePublisher, generatedPrefix, groupDocumentName } from '../../documents/index.ts';
import { ruleFileName } from '../../../test/operator/support.ts';
import { RulePublisher } from './rule-publisher.ts';

function cluster(names = 'abc') {
  const world = new SimWorld(1);
  const dead = new Set<string>();
  const members = new Map<string, { documents: DocumentSet; publisher: RulePublisher }>();
  for (const name of names) {
    const documents = new DocumentSet(undefined, async () => undefined);
    const others = () => [...members].filter(([other]) => other !== name && !dead.has(other));
    const publisher = new RulePublisher({
      clock: world.clock,
      documents,
      askOthers: async () => ({
        replies: others().map(([other, each]) => [other, each.publisher.hashes]),
        unheard: [...dead],
      }),
      async spread(change) {
        await change();
        for (const [, other] of others()) await other.documents.merge(documents.all);
      },
    });
    members.set(name, { documents, publisher });
    publisher.start();
  }
  const member = (name: string) => members.get(name) ?? assert.fail();
  const groupsOf = (file: string, text: string) => [
    {
      name: groupDocumentName({ namespace: generatedPrefix + file, group: 'g' }),
      text,
      isFromFile: true,
      recordedNames: [],
    },
  ];
  /** Each file has one group with this text; an empty one stands for a mistake. Resolves to the texts in force at `a` after the time. */
  async function mount(at: string, files: Record<string, string> | 'off' | 'unknown', waitMs = 1000): Promise<string> {
    const rules =
      typeof files === 'string'
        ? files
        : new Map(Object.entries(files).map(([file, text]) => [file, text ? groupsOf(file, text) : undefined]));
    for (const name of at) await member(name).publisher.follow(rules);
    await world.runSettledUntil(() => false, waitMs);
    return member('a')
      .documents.present.map(({ text }) => text.trim())
      .join(' ');
  }
  return { mount, member, dead };
}

test('a member that lags takes nothing back, also when it publishes another file', async () => {
  const { mount } = cluster();
  await mount('abc', { x: 'x1', y: 'y1' }, 20 * minuteMs);
  assert.equal(await mount('a', { x: 'x2', y: 'y1', z: 'z1' }, 2 * minuteMs), 'x2 y1 z1');
  assert.equal(await mount('bc', { x: 'x1' }, minuteMs), 'x2 z1');
  assert.equal(await mount('abc', { x: 'x2', z: 'z1' }, 20 * minuteMs), 'x2 z1');
});

test('one member neither removes the files that others have, nor puts a late edit over a newer one', async () => {
  const { mount } = cluster();
  await mount('abc', { x: 'x1', y: 'y1' });
  assert.equal(await mount('c', {}, 4 * minuteMs), 'x1 y1');
  await mount('a', { x: 'x3', y: 'y1' });
  assert.equal(await mount('c', { x: 'x2' }, minuteMs), 'x3 y1');
});

test('what only a member that has died has seen is taken back by the majority after five minutes', async () => {
  const { mount, member, dead } = cluster();
  await mount('abc', { x: 'x1' });
  await mount('c', { x: 'x2', y: 'y1' });
  member('c').publisher.stop();
  dead.add('c');
  assert.equal(await mount('', {}, 4 * minuteMs), 'x2 y1');
  assert.equal(await mount('', {}, 2 * minuteMs), 'x1');
});

test('a member whose files no longer change does not win against the majority', async () => {
  const { mount, member } = cluster();
  await mount('abc', { x: 'x1' });
  assert.equal(await mount('ab', { x: 'x2' }, 30 * minuteMs), 'x2');
  assert.equal(member('a').documents.all[0]?.version, 2);
});

test('a file that is bad or briefly away keeps its groups, but an object that is made again has them once', async () => {
  const { mount } = cluster('a');
  const first = ruleFileName('x', 1);
  const second = ruleFileName('x', 2);
  await mount('a', { [first]: 'x1', y: 'y1' });
  assert.equal(await mount('a', { [first]: '', y: 'y2' }, 20 * minuteMs), 'x1 y2');
  assert.equal(await mount('a', 'unknown', 20 * minuteMs), 'x1 y2');
  assert.equal(await mount('a', { [second]: 'x2' }, 10_000), 'x2 y2');
  assert.equal(await mount('a', {}, 2 * minuteMs), 'x2 y2');
  assert.equal(await mount('a', {}, 2 * minuteMs), '');
});

test('rules outlast own rule files, and end when no member follows the Operator', async () => {
  const { mount, member } = cluster();
  assert.equal(await mount('abc', { x: 'x1' }), 'x1');
  await new FilePublisher(member('a').documents, true).publish(
    { global: [], rules: [] },
    { spread: (change) => change() },
  );
  assert.equal(await mount('ab', 'off', 20 * minuteMs), 'x1');
  assert.equal(await mount('c', 'off'), '');
  assert.equal(await mount('b', { x: 'x1' }), 'x1');
});

test('if the room for rules runs out, the file that grows most is refused', async () => {
  const { mount, member } = cluster('a');
  const large = Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`f${index}`, 'f'.padEnd(mib)]));
  await mount('a', { ...large, x: 'x1' });
  assert.match(await mount('a', { ...large, x: 'x2'.padEnd(mib), y: 'y1' }), /f x1 y1$/);
  assert.deepEqual(member('a').publisher.unfitting, ['x']);
});
