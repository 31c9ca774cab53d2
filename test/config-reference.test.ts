// docs/operating/configuration.md and deploy/timbala.schema.json say of the configuration file what a node does with it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Ajv } from 'ajv';
import { parse, parseDocument } from 'yaml';
import * as z from 'zod';
import { entryOf, type FileKey, fileKeys, stagesOf } from '../scripts/config-schema/file-keys.ts';
import { jsonSchemaText, schemaFile } from '../scripts/config-schema/json-schema.ts';
import { referenceRows, referenceText } from '../scripts/config-schema/reference.ts';
import { TimbalaError } from '../src/base/index.ts';
import { parseLimits } from '../src/limits/index.ts';
import type { FilesAtHand } from '../src/ports/index.ts';
import { parseGlobal } from '../src/rules/settings/index.ts';
import { keysAt } from '../src/server/config-files/file-sections.ts';
import { parseNodeFile, sections as fileSections } from '../src/server/sections.ts';
import { blocksOf, pages } from './support/documented-commands.ts';

/** What a node makes of a file, without the parts that only repeat its text. Throws its mistake. */
function settingsOf(yaml: string) {
  const files: FilesAtHand = {
    readText: (path) => (path === 'timbala.yml' ? yaml : 'content'),
    findFiles: () => [],
    variable: () => undefined,
  };
  const { settings: read, mistake, ignored } = parseNodeFile('timbala.yml', { ...files, checkTls() {} }, true);
  if (mistake) throw new TimbalaError('CONFIG_FILE', mistake);
  const jobs = read.scraping.jobs.map(({ places: _places, shownJson: _shown, ...job }) =>
    // A flag that may be inherited stays undefined, which counts as false.
    Object.fromEntries(Object.entries(job).filter(([, value]) => value !== undefined && value !== false)),
  );
  const { backup, bucket } = read;
  const { alerting } = read.rules;
  // The groups of the Operator have a default offset of their own.
  const { generatedOffsetMs: _, ...global } = parseGlobal(read.rules.global ?? '', 'global');
  const limits = parseLimits(read.limits ?? '', 'limits');
  return { global, limits, jobs, alerting, backup, bucket, ignored, otlp: read.otlp, forward: read.forward.entries };
}

type Path = readonly (string | number)[];

/** Each key at each place where it may stand, in the first entry of lists and maps. */
function* placesOf(keys: readonly FileKey[], above: Path = []): Generator<FileKey & { path: Path }> {
  for (const key of keys) {
    const path = [...above, key.name];
    yield { ...key, path };
    const isList = stagesOf(key.schema)[0] instanceof z.ZodArray;
    yield* placesOf(key.below, entryOf(key.schema) ? [...path, isList ? 0 : 'name'] : path);
  }
}
/** One for each row of the reference. */
const places = [...new Map(Array.from(placesOf(fileKeys), (place) => [place.row, place])).values()];

const entry = { name: 'a', url: 'http://localhost' };

/** What sections need to be valid, by the end of their paths. */
const needs: readonly (readonly [RegExp, object])[] = [
  [/^scrape_configs\.0$/, { job_name: 'a' }],
  [/relabel_configs\.0$/, { target_label: 'a' }],
  [/http_sd_configs\.0$/, { url: 'http://localhost' }],
  [/kubernetes_sd_configs\.0$/, { role: 'pod', api_server: 'localhost' }],
  [/docker_sd_configs\.0$/, { host: 'tcp://localhost' }],
  [/filters\.0$/, { name: 'a', values: ['a'] }],
  [/^remote_write\.0$/, entry],
  [/forward\.0$/, { name: entry.name }],
  [/selectors\.0$/, { role: 'pod' }],
  [/oauth2$/, { client_id: 'a', token_url: 'http://localhost' }],
  [/backup$/, { url: 'a', every: '6h' }],
  [/bucket$/, { url: 'a' }],
  [/retention\.0$/, { keep: '1y' }],
];

/** The smallest file that has the section of this key. Without `yaml`, it lacks the key. */
function fileWith(path: Path, yaml?: string): string {
  const file = parseDocument('{}');
  // An entry of remote_write counts only if it is named, and a name needs its entry.
  if (path[0] === 'remote_write' && path.length > 1) file.set('timbala', { forward: [{ name: entry.name }] });
  if (path[1] === 'forward') file.set('remote_write', [entry]);
  for (let length = 1; length < path.length; length++) {
    const at = path.slice(0, length);
    const [, needed = {}] = needs.find(([end]) => end.test(at.join('.'))) ?? [];
    file.setIn(at, file.createNode(typeof path[length] === 'number' ? [] : needed));
  }
  if (yaml === undefined) file.deleteIn(path);
  else file.setIn(path, file.createNode(parse(yaml)));
  return String(file);
}

const validate = new Ajv({ allowUnionTypes: true }).compile(JSON.parse(readFileSync(schemaFile, 'utf8')));

function assertBothAccept(yaml: string): void {
  settingsOf(yaml);
  assert.ok(validate(parse(yaml, { merge: true })), `${yaml}\n${JSON.stringify(validate.errors)}`);
}

function assertBothRefuse(yaml: string): void {
  assert.throws(() => settingsOf(yaml), { code: 'CONFIG_FILE' }, `the node accepts ${yaml}`);
  assert.equal(validate(parse(yaml)), false, `the schema accepts ${yaml}`);
}

test('the reference has each key that a node reads, and no other', () => {
  assert.deepEqual([...referenceRows.keys()].sort(), places.map(({ row }) => row).sort());
  const sections = fileKeys.map(({ name }) => name);
  const { ignored } = settingsOf(sections.map((name) => `${name}: null\n`).join(''));
  assert.deepEqual(
    new Set(sections.filter((name) => !ignored.includes(name) || name === 'remote_write')),
    new Set(['timbala', 'global', ...Object.keys(keysAt(fileSections, 'top'))]),
  );
});

test('a default of the reference changes nothing when it is written', () => {
  const stated = places.filter(({ row }) => referenceRows.get(row)?.usualYaml !== undefined);
  assert.ok(stated.length > 40);
  for (const { row, path } of stated) {
    const written = fileWith(path, referenceRows.get(row)?.usualYaml);
    assertBothAccept(written);
    assert.deepEqual(settingsOf(written), settingsOf(fileWith(path)), `the default of ${row} is another`);
  }
});

test('the reference has each default of the code, and says which keys are required', () => {
  const [job = {}] = settingsOf('scrape_configs: [{job_name: a}]').jobs ?? [];
  for (const { name, row, schema, isRequired, below } of places) {
    const { usual, usualYaml } = referenceRows.get(row) ?? {};
    assert.equal(usual === 'required', isRequired, row);
    if (isRequired || below.length > 0) continue;
    const value = row.startsWith('Defaults for jobs') ? job[name] : z.parse(schema, undefined);
    const isSet = typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : Boolean(value) || value === false;
    if (isSet) assert.ok(usualYaml, `${row} has the default ${String(value)}`);
  }
});

test('each section says when a change takes effect, and what follows from its removal', () => {
  const read = ['global', 'scrape_configs', 'rule_files', 'alerting', 'otlp'];
  const own = fileKeys.find(({ name }) => name === 'timbala')?.below.map(({ name }) => `timbala.${name}`) ?? [];
  for (const heading of [...read, ...own]) {
    const text = referenceText.split(/^## /m).find((each) => each.startsWith(`${heading}\n`));
    assert.match(text ?? '', /\*\*A change takes effect\*\*[^]*\*\*If you remove/, heading);
  }
});

test('the JSON Schema is up to date', () => {
  assert.ok(readFileSync(schemaFile, 'utf8') === jsonSchemaText(), 'run `npm run schema`');
});

test('the schema and a node accept the configuration files of the manual', () => {
  const isConfiguration =
    /^(?:global|scrape_configs|rule_files|alerting|remote_write):|^timbala:\n +(?:backup|bucket|limits):/m;
  const examples = pages
    .filter(({ file }) => !file.includes('senders'))
    .flatMap(({ text }) => [...blocksOf(text, 'yaml'), ...(text.match(/(?<=<<'EOF'\n)[^]*?(?=^EOF$)/gm) ?? [])])
    // Tests of rules have `rule_files` too.
    .filter((yaml) => isConfiguration.test(yaml) && !/^tests:/m.test(yaml));
  assert.ok(examples.length >= 12, `only ${examples.length} examples`);
  for (const yaml of examples) assertBothAccept(yaml);
});

test('both accept the other spellings that files for Prometheus have', () => {
  for (const line of [
    'relabel_configs: [{action: LabelDrop, regex: 5, replacement: true}]',
    'dns_sd_configs: [{names: [a], type: aaaa, port: "80"}]',
    'honor_labels: yes, sample_limit: 1_000, scrape_timeout: 0, scrape_interval: 1h30m',
    'body_size_limit: 10MB, native_histogram_min_bucket_factor: 1.1, params: {a: [1]}',
    'scheme: null, static_configs: ~, tls_config: null',
  ])
    assertBothAccept(`scrape_configs: [{job_name: a, ${line}}]`);
  assertBothAccept('x-job: &job {scheme: https}\nscrape_configs: [{<<: *job, job_name: a}]\nstorage: {tsdb: {}}');
  assertBothAccept('timbala: {backup: null, bucket: {url: a, after: never}, limits: {series: none}}\nalerting: null');
  assertBothAccept('timbala: {backup: {url: a, every: 1 D, at: 3:30, keep: {monthly: 0}}}');
});

test('both refuse a typing error in any key, and a file that lacks a required one', () => {
  for (const { name, path, isRequired, schema } of places) {
    const mistyped = fileWith([...path.slice(0, -1), `${name}x`], 'a');
    // A node checks neither the names in `global` nor those of the sections that it ignores.
    if (path[0] === 'global' || name === 'remote_write' || stagesOf(schema)[0] instanceof z.ZodUnknown)
      assert.equal(validate(parse(mistyped)), false);
    else assertBothRefuse(mistyped);
    if (isRequired) assertBothRefuse(fileWith(path));
  }
});

test('both refuse values of a wrong form', () => {
  for (const line of [
    'scrape_interval: 15',
    'scrape_interval: 15sec',
    'scheme: htps',
    'honor_labels: ture',
    'sample_limit: 10k',
    'sample_limit: -1',
    'body_size_limit: 10',
    'relabel_configs: [{action: dorp}]',
    'static_configs: {targets: [a]}',
    'static_configs: [{targets: a}]',
    'gce_sd_configs: []',
  ])
    assertBothRefuse(`scrape_configs: [{job_name: a, ${line}}]`);
  for (const line of [
    'backup: {url: a, at: "25:00"}',
    'backup: {url: a, credentials: keys}',
    'bucket: {url: a, after: 64}',
    'limits: {series: 0}',
    'limits: {drop: [{env: test}]}',
    'limits: {retention: [{keep: 1year}]}',
  ])
    assertBothRefuse(`timbala: {${line}}`);
  assertBothRefuse('limits: {series: 1}');
});
