// The ways in which people give a group another name, on a whole node. No recorded series has a hole, and no alert begins again.
import assert from 'node:assert/strict';
import { suite, test, type TestContext } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { minuteMs, secondMs } from '../../../src/base/index.ts';
import { startTestNode, type TestNode, until } from '../../fixtures/server/node.ts';
import { post, timbala } from '../../backups/support.ts';
import { Scratch, valuesAt } from '../support.ts';
import { movingGroups, watchingGroup, watchMove } from './watch.ts';

const scratch = new Scratch();
const [sums, alerts] = movingGroups;

async function start(t: TestContext, options = {}, disk = new SimDisk(), aheadMs = 0): Promise<TestNode> {
  const started = await startTestNode(disk, options, undefined, aheadMs);
  t.after(() => started.node.close());
  await started.node.ready;
  return started;
}

/** Returns the options of a node that reads these files. */
function configure(folder: string, files: Readonly<Record<string, readonly object[]>>): Record<string, string> {
  const all = Object.entries({ ...files, 'watch.yml': [watchingGroup] });
  for (const [name, groups] of all) scratch.write(`${folder}/${name}`, { groups });
  return { 'config-file': scratch.write(`${folder}/prometheus.yml`, { rule_files: all.map(([name]) => name) }) };
}

const edits: Readonly<Record<string, Readonly<Record<string, readonly object[]>>>> = {
  'a file is renamed and moved': { 'team/store.yml': movingGroups },
  'a file is split in two': { 'sums.yml': [sums], 'alerts.yml': [alerts] },
  'rules move between groups that stay': {
    'shop.yml': [
      { ...sums, rules: alerts.rules },
      { ...alerts, rules: sums.rules },
    ],
  },
};

suite('series and alerts go on', { concurrency: true }, () => {
  for (const [name, files] of Object.entries(edits)) {
    test(`if ${name}`, async (t) => {
      const { url } = await start(t, configure(name, { 'shop.yml': movingGroups }));
      await watchMove(url, async () => {
        configure(name, files);
        await post(url, '/-/reload');
      });
    });
  }

  test('if a node is restarted with a renamed file', async (t) => {
    const first = await start(t, configure('restart', { 'shop.yml': movingGroups }));
    await watchMove(first.url, async () => {
      await first.node.close();
      return (await start(t, configure('restart', { 'store.yml': movingGroups }), first.disk)).url;
    });
  });

  test('at once, if a restart takes a rename back: the time between was no outage', async (t) => {
    const disk = new SimDisk();
    for (const [minutes, file] of [
      [0, 'shop.yml'],
      [10, 'store.yml'],
      [20, 'shop.yml'],
    ] as const) {
      const { node, url } = await start(t, configure('back', { [file]: [sums] }), disk, minutes * minuteMs);
      const query = `count_over_time(moving:sum[5m] @ ${Date.now() / secondMs + 60 * (minutes + 2)}) > 1`;
      await until(async () => (await valuesAt(url, query)).length > 0, `${file} is evaluated`);
      await node.close();
    }
  });

  test('if rules sync --prune gets the file from another folder', async (t) => {
    const { url } = await start(t);
    const watch = scratch.write('sync/watch.yml', { groups: [watchingGroup] });
    const sync = async (folder: string): Promise<void> => {
      const path = scratch.write(`${folder}/shop.yml`, { groups: movingGroups });
      await timbala(['rules', 'sync', '--prune', path, watch, `--http-addr=${url}`]);
    };
    await sync('sync');
    await watchMove(url, () => sync('sync/again'));
  });

  test('if groups move from rule_files to the API', async (t) => {
    const { url } = await start(t, configure('api', { 'shop.yml': movingGroups }));
    await watchMove(url, async () => {
      for (const group of movingGroups) {
        const body = JSON.stringify(group);
        assert.ok((await fetch(`${url}/prometheus/config/v1/rules/shop`, { method: 'POST', body })).ok);
      }
      configure('api', {});
      await post(url, '/-/reload');
    });
  });
});
