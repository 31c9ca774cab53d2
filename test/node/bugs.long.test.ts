// What the shipped program does with an error of programming, and that bad input is none.
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { parse } from 'yaml';
import type { ProblemsPage } from '../../src/api/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { eventually } from '../scrape/support.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';

function folderOf(t: TestContext): string {
  const directory = temporaryDirectory('bugs');
  t.after(() => removeDirectory(directory));
  return directory;
}

async function bugsCount({ url }: ServerProcess): Promise<number> {
  return Number(/^timbala_internal_errors_total (\d+)$/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
}

async function problemsText({ url }: ServerProcess): Promise<string> {
  const { data } = (await (await fetch(`${url}/api/v1/status/problems`)).json()) as { data: ProblemsPage };
  return data.problems.map(({ what }) => what).join('\n');
}

test('a bug in a flush is logged once with its stack, counted each time and shown, and the node goes on', async (t) => {
  const directory = folderOf(t);
  const trigger = join(directory, 'trigger');
  const planter = join(directory, 'planter.mjs');
  writeFileSync(trigger, '');
  writeFileSync(
    planter,
    `import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const { renameSync } = fs;
    fs.renameSync = function planted(from, to) {
      if (to.includes('/parts/') && fs.existsSync(${JSON.stringify(trigger)})) BigInt(0.5);
      renameSync(from, to);
    };
    syncBuiltinESMExports();`,
  );
  const launch = await timbalaLaunch({ directory });
  const environment = { NODE_OPTIONS: `--import=${pathToFileURL(planter).href}` };
  const node = await ServerProcess.start({ ...launch, environment, hasPlantedBug: true });
  t.after(() => node.kill());
  const write = async (): Promise<void> =>
    assert.equal((await postWrite(node.url, writeBody([oneSample({ __name__: 'a' }, Date.now(), 1)]))).status, 204);
  await write();
  assert.deepEqual([await bugsCount(node), await problemsText(node)], [0, '']);

  const flushed = fetch(`${node.url}/internal/flush`, { method: 'POST' });
  await eventually(async () => assert.match(await problemsText(node), /data files keeps failing: .*BigInt/));
  assert.match(await problemsText(node), /an internal error/);
  assert.ok((await bugsCount(node)) >= 3);
  const lines = readFileSync(node.logFile, 'utf8').match(/^.*"internal-error".*$/gm) ?? [];
  assert.equal(lines.length, 1);
  assert.match(lines[0] ?? '', /"level":"error".*"worker":"compactor".*RangeError.*at .*planted/);

  await write();
  rmSync(trigger);
  assert.equal((await flushed).status, 204);
});

const deep = (open: string, close: string): string => `${open.repeat(20_000)}${close.repeat(20_000)}`;
// prettier-ignore
const oddTexts = [
  '', 'null', '[]', '{}', '-1', '1.5', '1e400', 'NaN', '9'.repeat(40), '99999999999999999999y', '1e18', '-9e15', '0.0001', '%', '\0', '(',
  '{a="b"}', '__proto__', 'constructor', deep('[', ']'), deep('{"a":', '}'), deep('(', ')'), 'a: &a [*a]', 'name: ~\nrules: [~]',
  '{"documents":[null]}', '{"resourceMetrics":[null]}', 'a 1 1e300', 'a{b="\\ud800"} 1',
  `{"resourceMetrics":[{"resource":{"attributes":[{"key":"a","value":${deep('{"arrayValue":{"values":[', ']}}')}}]}}]}`,
  ...[deep('(', ')'), `a{b=~"${deep('(', ')')}"}`].map((expr) => JSON.stringify({ name: 'g', rules: [{ record: 'a', expr }] })),
  ...[deep('{{if 1}}', '{{end}}'), `{{${deep('(', ')')}}}`].map((b) =>
    JSON.stringify({ name: 'g', rules: [{ alert: 'a', expr: 'vector(1)', labels: { b } }] })),
];

test('odd parameters and bodies for every route are not counted as bugs', async (t) => {
  const node = await ServerProcess.start(await timbalaLaunch({ directory: folderOf(t) }));
  t.after(() => node.kill());
  await postWrite(node.url, writeBody([oneSample({ __name__: 'a', a: 'b' }, Date.now(), 1)]));
  type Operation = { readonly parameters?: readonly { readonly name: string; readonly in: string }[] };
  const { paths } = parse(await (await fetch(`${node.url}/api/v1/openapi.yaml`)).text()) as {
    paths: Record<string, Record<string, Operation>>;
  };
  const usual = { query: 'a', 'match[]': 'a', start: '1', end: '2', step: '1' };
  const ask = async (method: string, path: string, query: object, init: RequestInit = {}): Promise<void> => {
    const url = `${node.url}${path}?${new URLSearchParams({ ...usual, ...query })}`;
    await (await fetch(url, { method, ...init })).arrayBuffer();
  };
  // The first two take as long as they are told to. The others take no input.
  const routes = Object.entries(paths).filter(
    ([path]) => !/pprof|live|snapshot|flush|clean_tombstones|compact/.test(path),
  );
  assert.ok(routes.length > 50);
  for (const [pattern, { get, post }] of routes) {
    const names = (get ?? post)?.parameters?.map(({ name }) => name) ?? [];
    const takesBody = post !== undefined && (get === undefined || /documents|^\/prometheus\/config/.test(pattern));
    for (const text of oddTexts) {
      const short = text.slice(0, 2000);
      const path = pattern.replaceAll(/\{\w+\}/g, encodeURIComponent(short || 'a'));
      await Promise.all(names.map((name) => ask(get ? 'GET' : 'POST', path, { [name]: short })));
      for (const type of takesBody ? ['application/json', 'application/x-protobuf'] : []) {
        await ask('POST', pattern.replaceAll(/\{\w+\}/g, 'a'), {}, { headers: { 'content-type': type }, body: text });
      }
    }
  }
  assert.equal(await bugsCount(node), 0);
});
