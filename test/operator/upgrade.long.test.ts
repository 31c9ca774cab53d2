// Release 0.5.0 gave the rules of the Operator an offset of 30 s. Their alerts must outlast the change to 5 s, and the way back.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs } from '../../src/base/index.ts';
import { dataAt, eventually, scratchFolder } from '../scrape/support.ts';
import { release } from '../support/last-release.ts';
import { ServerProcess } from '../support/processes.ts';
import { repositoryRoot, timbalaLaunch } from '../support/servers.ts';
import { generatedYaml, mountConfig, mountVolume, ruleFileName } from './support.ts';

test('pending and firing alerts keep their beginning through an upgrade and a downgrade', async (t) => {
  const directory = scratchFolder();
  const rules = ['1s', '1h'].map((time) => ({ alert: `After${time}`, expr: 'vector(1)', for: time }));
  mountConfig(directory, generatedYaml({ global: { evaluation_interval: '2s' }, rule_files: ['any'] }));
  mountVolume(join(directory, 'rules'), { [ruleFileName('a')]: generatedYaml({ groups: [{ name: 'g', rules }] }) });
  const config = JSON.stringify({ timbala: { prometheus_operator: directory } });
  const beginnings = new Set<string>();
  for (const checkout of [release('0.5.0'), repositoryRoot, release('0.5.0')]) {
    const node = await ServerProcess.start(await timbalaLaunch({ directory, config }, checkout));
    t.after(() => node.kill());
    await sleep(5 * secondMs);
    await eventually(async () => {
      const { alerts } = await dataAt<{ alerts: { state: string; activeAt: string }[] }>(node.url, 'alerts');
      assert.deepEqual(alerts.map(({ state }) => state).sort(), ['firing', 'pending']);
      for (const { activeAt } of alerts) beginnings.add(activeAt);
    });
    await node.stop();
  }
  assert.equal(beginnings.size, 1, [...beginnings].join());
});
