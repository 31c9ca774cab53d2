// What a restore does with the settings and the rules of a backup.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connectRunning } from '../../src/client/index.ts';
import { SystemClock, SystemRandom } from '../../src/node/index.ts';
import type { TestNode } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { countOf, run, start, writeAged } from '../config/support.ts';

const scratch = new Scratch();
const groupsOf = (...names: string[]): object => ({ groups: names.map((name) => ({ name, rules: [] })) });
const hasLimits = async (node: TestNode): Promise<boolean> => /^limits/m.test(await run('config list', node));
let backupsCount = 0;

/** A node whose file keeps samples for 30 days, and the command that restores its backup. */
async function saved(t: TestContext, ...agesDays: number[]): Promise<{ origin: TestNode; restore: string }> {
  const place = join(scratch.directory, `backups-${backupsCount++}`);
  scratch.write('team.yml', groupsOf('a', 'b'));
  const origin = await start(t, { 'config-file': scratch.write('origin.yml', {}) });
  await writeAged(origin, 'load', ...agesDays);
  scratch.write('origin.yml', { rule_files: ['team.yml'], timbala: { limits: { retention: [{ keep: '30d' }] } } });
  await origin.node.reload();
  assert.doesNotMatch(await run(`backup --to=${place}`, origin), /failed/);
  return { origin, restore: `restore --from=${place}` };
}

const offered = (output: string): string => /^ {2}timbala (restore .*)$/m.exec(output)?.[1] ?? assert.fail(output);

test("an empty store gets limits that hide nothing, also in a second run, and no document stays a file's", async (t) => {
  const { restore } = await saved(t, 3, 1);
  const node = await start(t);
  const part = await run(`${restore} --start=${Math.floor(Date.now() / 1000) - 2 * 86_400}`, node);
  assert.match(part, /Left out the setting limits: a restore with selectors or a time range/);
  // The manual tests a restore in this way, because rules would add samples.
  await run(`${restore} --start=1970-01-01`, node);
  assert.equal(await run('config list', node), 'There are no stored settings.\n');
  assert.match(await run(restore, node), /Stored the limits[^]*Stored 2 settings[^\n]*\n$/);
  assert.doesNotMatch(await run(restore, node), /setting|limits/);
  assert.doesNotMatch(await run('config list', node), /config-file/);
  assert.equal(await run('config remove limits', node), 'removed  limits\n');
});

test('a store with samples of its own gets limits only when asked, after a preview', async (t) => {
  const { restore } = await saved(t, 1);
  const node = await start(t);
  await writeAged(node, 'sales', 100, 0);
  const output = await run(restore, node);
  assert.match(output, /Left out the setting limits: the cluster has samples of its own/);
  assert.match(await run(offered(output)), /keep: 30d[^]*hides the samples of 1 series[^]*sales[^]*add --yes/);
  assert.deepEqual([await hasLimits(node), await countOf(node, 'sales')], [false, 2]);
  assert.match(await run(`${offered(output)} --yes`), /added {2}limits/);
});

test('limits stay out if they would hide restored samples, now or at the first write, or exceed --retention', async (t) => {
  const cases = [
    [[100, 1], {}, /would hide restored samples/],
    [[45, 40], {}, /would hide restored samples/],
    [[1], { retention: '10d' }, /--retention keeps nothing for more than 10 days/],
  ] as const;
  for (const [agesDays, options, expected] of cases) {
    const { restore } = await saved(t, ...agesDays);
    const node = await start(t, options);
    const output = await run(restore, node);
    assert.match(output, expected);
    assert.doesNotMatch(output, /failed/);
    assert.deepEqual([await hasLimits(node), await countOf(node, 'load')], [false, agesDays.length]);
  }
});

test('groups that the cluster has removed or changed are named, and come back when asked for', async (t) => {
  const { restore } = await saved(t, 1);
  const node = await start(t);
  await run(restore, node);
  await run('config remove rules/default/team.yml/a', node);
  await run(`config set rules/default/team.yml/b ${scratch.write('b.yml', { name: 'b', interval: '5m' })}`, node);
  const output = await run(restore, node);
  assert.match(
    output,
    /team\.yml\/a: the cluster has removed it.\n.*team\.yml\/b: the cluster has another version of it/,
  );
  assert.equal(await run(`${offered(output)} --print`), '# rules/default/team.yml/a\nname: a\nrules: []\n');
  assert.match(await run(`${restore} --document=rules/`, node), /^added .*\/a\nchanged .*\/b\n$/);
  assert.match(await run(`${restore} --document=limit`, node), /DOCUMENT_NOT_FOUND.*It has limits, rules/);
  assert.match(await run(`${restore} --document=limits load`, node), /COMMAND_INVALID/);
});

test("a node with files of its own keeps to them, and a tenant's restore brings no settings", async (t) => {
  const { restore } = await saved(t, 1);
  scratch.write('own.yml', groupsOf('own'));
  const withFiles = await start(t, { 'config-file': scratch.write('c.yml', { rule_files: ['own.yml'] }) });
  assert.match(
    await run(restore, withFiles),
    /limits: .* its own --config-file[^]*team\.yml\/a: .* its own --config-file/,
  );
  assert.match(await run('config list', withFiles), /^rules\/default\/own\.yml\/own .*\n$/);
  const node = await start(t);
  assert.match(
    await run(`${restore} --tenant=default`, node),
    /Stored 2 settings[^]*limits: it applies to all tenants/,
  );
  assert.equal(await hasLimits(node), false);
});

test('the node leaves limits out, and removes marks, if a command sends all documents', async (t) => {
  const { origin } = await saved(t, 1);
  const node = await start(t);
  const connect = ({ url }: TestNode) => connectRunning(url, new SystemClock(), new SystemRandom());
  assert.equal(await connect(node).storeDocuments(await connect(origin).documents()), 2);
  assert.doesNotMatch(await run('config list', node), /limits|config-file/);
});
