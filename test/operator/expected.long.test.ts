// The configurations that the tests of the Prometheus Operator expect. They are only parsed.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { operatorFiles } from '../../src/node/index.ts';
import { generatedParser as parser } from '../../src/server/operator/generated-file.ts';
import { GeneratedFolder } from '../../src/server/operator/generated-folder.ts';
import { objectOfJob } from '../../src/server/operator/objects.ts';
import { scratchFolder } from '../scrape/support.ts';
import { externalData } from '../support/external-data.ts';
import { findProgram } from '../support/servers.ts';
import { mountConfig, mountVolume, withPlaceholdersFilled } from './support.ts';

const archive = externalData('operator/expected.tar.gz');
const skip = archive.skip || (!findProgram('promtool') && 'SKIPPED, NOT PROVED: promtool is not on the PATH');
const lacked =
  /(\w+)_sd_configs: this service discovery is not|(sigv4) is unknown|(dns)_sd_configs.0.type| \/(?!etc\/prometheus)\S+ is (forbidden)/;

test('every file that promtool accepts loads, and each job that is left out is named', { skip }, async (t) => {
  const all = scratchFolder();
  const folder = scratchFolder();
  execFileSync('tar', ['-xzf', archive.path(), '-C', all]);
  const texts = new Map(readdirSync(all).map((name) => [name, readFileSync(join(all, name), 'utf8')]));
  for (const [name, text] of texts) writeFileSync(join(all, name), withPlaceholdersFilled(text));
  const { stdout } = spawnSync('promtool', ['check', 'config', '--syntax-only', ...texts.keys()], {
    cwd: all,
    encoding: 'utf8',
  });
  const accepted = [...texts].filter(([name]) => stdout.includes(`SUCCESS: ${name} `));
  assert.ok(accepted.length > 400);
  const certificates = [...texts.values()].join().match(/(?<=\/etc\/prometheus\/certs\/)\S+/g) ?? [];
  mountVolume(join(folder, 'certs'), Object.fromEntries(certificates.map((name) => [name, 'any'])));
  const reasons: string[] = [];
  const unexpected: string[] = [];
  for (const [file, text] of accepted) {
    mountConfig(folder, text);
    const reader = new GeneratedFolder({ folder, furtherFolders: [] }, { parser, files: operatorFiles, checkTls() {} });
    const { mistake, jobs, rejected, externalLabels } = await reader.read(operatorFiles);
    if (mistake) unexpected.push(`${file}: ${mistake}`);
    assert.doesNotMatch(JSON.stringify([jobs, externalLabels]), /\$\((?:\w*SHARD|TOPOLOGY_ZONE|POD_NAME)/, file);
    for (const { problem } of rejected) {
      const reason = lacked.exec(problem.what)?.slice(1).join('');
      if (reason) reasons.push(reason);
      else unexpected.push(`${file}: ${problem.what}`);
    }
    for (const { job_name: name } of parse(text).scrape_configs as { job_name: string }[])
      if (!jobs.some((job) => job.job_name === name) && !rejected.some((each) => each.name === objectOfJob(name).name))
        unexpected.push(`${file}: ${name} is missing`);
  }
  assert.deepEqual(unexpected, []);
  const counts = Array.from(Map.groupBy(reasons, String), ([reason, { length }]) => `${reason} ${length}`);
  t.diagnostic(`${accepted.length} of ${texts.size} files; named: ${counts.join(', ')}`);
});
