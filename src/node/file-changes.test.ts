import assert from 'node:assert/strict';
import {
  appendFileSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { followChanges } from '../ports/index.ts';
import { operatorFiles } from './operator-files.ts';

/** Far below the time after which a change is assumed. */
const patienceMs = 120_000;

/** A volume as Kubernetes lays it out, a plain file with a second name, and a folder of rules. All have been read. */
async function readFiles(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'timbala-changes-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const at = (path: string): string => join(folder, path);
  for (const name of ['volume/..1', 'volume/..2', 'rules/team', 'elsewhere']) mkdirSync(at(name), { recursive: true });
  for (const name of ['volume/..1/a.yml', 'volume/..2/a.yml', 'plain.yml', 'rules/team/b.yml'])
    writeFileSync(at(name), name);
  symlinkSync('..1', at('volume/..data'));
  symlinkSync('..data/a.yml', at('volume/a.yml'));
  linkSync(at('plain.yml'), at('elsewhere/second-name'));
  const mayHaveChanged = followChanges(operatorFiles);
  // The removal of the last test's files counts as a change.
  do {
    for (const name of ['volume/a.yml', 'plain.yml']) await operatorFiles.readText(at(name));
    assert.throws(() => operatorFiles.readText(at('missing/c.yml')), /ENOENT/);
    await operatorFiles.findFiles('rules/*/*.yml', folder);
    await sleep(20);
  } while (mayHaveChanged());
  return { at, mayHaveChanged };
}

const changes: Readonly<Record<string, (at: (path: string) => string) => void>> = {
  'a write': (at) => appendFileSync(at('plain.yml'), '!'),
  'a write through another name of the file': (at) => appendFileSync(at('elsewhere/second-name'), '!'),
  'a file that is renamed over another': (at) => renameSync(at('volume/..2/a.yml'), at('plain.yml')),
  'a removed file': (at) => rmSync(at('plain.yml')),
  'a folder that was missing': (at) => mkdirSync(at('missing')),
  'a new match of a pattern': (at) => writeFileSync(at('rules/team/new.yml'), ''),
  'a new folder in a pattern': (at) => mkdirSync(at('rules/other')),
  'the link that Kubernetes swaps': (at) => {
    symlinkSync('..2', at('volume/..data_tmp'));
    renameSync(at('volume/..data_tmp'), at('volume/..data'));
  },
};

for (const [name, change] of Object.entries(changes)) {
  test(`${name} counts as a change`, async (t) => {
    const { at, mayHaveChanged } = await readFiles(t);
    change(at);
    for (const untilMs = performance.now() + patienceMs; !mayHaveChanged(); await sleep(5))
      assert.ok(performance.now() < untilMs);
  });
}

test('other files in the same folders do not count', async (t) => {
  const { at, mayHaveChanged } = await readFiles(t);
  for (const name of ['node.log', 'rules/team/notes.txt', 'volume/..2/a.yml']) writeFileSync(at(name), 'new');
  await sleep(100);
  assert.equal(mayHaveChanged(), false);
});

test('a file on a share may always have changed', async () => {
  const mayHaveChanged = followChanges(operatorFiles);
  mayHaveChanged();
  // The type of /sys is not among the local ones.
  await operatorFiles.readText('/sys/devices/system/cpu/online');
  assert.equal(mayHaveChanged(), true);
});
