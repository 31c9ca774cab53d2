import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigFile } from '../../documents/yaml/index.ts';
import { bucketProblems } from '../bucket/status.ts';
import { withSettingNotes } from './setting-notes.ts';

const yaml = 'timbala:\n  bucket: {url: b}\n  backup:\n    url: a\n    keep:\n      all: 2d\n';
const file = new ConfigFile(yaml, 'c.yml', 'CONFIG_FILE').linesOf(['timbala']);
const noted = (text: string): string => withSettingNotes(text, { variableOptions: ['retention', 'peers'], file });

test('an entry of the file gets its line, or that of the nearest entry above it', () => {
  assert.equal(noted('Raise timbala.backup.keep.all.'), 'Raise timbala.backup.keep.all. See c.yml, line 6.');
  assert.equal(noted('Set timbala.backup.at'), 'Set timbala.backup.at. See c.yml, line 3.');
  const [problem] = bucketProblems({ state: 'failing', reason: 'no room' } as Parameters<typeof bucketProblems>[0]);
  assert.match(noted(problem?.remedy ?? ''), / See c\.yml, line 2\.$/);
});

test('an option from the environment gets its variable once, and before a colon that leads to a line', () => {
  const note = 'This node has --retention from the environment variable TIMBALA_RETENTION.';
  assert.equal(noted('Lower --retention, or raise --retention.'), `Lower --retention, or raise --retention. ${note}`);
  assert.equal(noted('Set --retention to:'), `${note} Set --retention to:`);
});

test('other options, sections that the file lacks, and paths get no note', () => {
  const text = 'Check --memory, --peer-tls-ca and /srv/timbala.backup';
  assert.equal(noted(text), text);
  const empty = { variableOptions: [], file: { ...file, lines: {} } };
  assert.equal(withSettingNotes('Set timbala.bucket', empty), 'Set timbala.bucket');
  assert.equal(noted('Set timbala.bucket in c.yml, line 2.'), 'Set timbala.bucket in c.yml, line 2.');
});
