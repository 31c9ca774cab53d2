// Every route of the program that users run. That is a bundle, in which code that is loaded late may fail although its source works.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { parameterDescriptions } from '../../src/server/http/parameter-descriptions.ts';
import { oneSample, postWrite, routesOfNode, writeBody } from '../fixtures/server/node.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';

const routes = await routesOfNode();
/** After this one a member takes no requests. */
const isLast = ({ path }: { path: string }): number => Number(path.endsWith('/decommission'));

const exampleOf = (name: string): string => (name === 'seconds' ? '1' : (parameterDescriptions[name]?.example ?? ''));

for (const kind of ['single node', 'member']) {
  test(`no route of a ${kind} answers 500, without parameters or with usual ones`, async (t) => {
    const directory = temporaryDirectory('routes');
    const extraArguments = kind === 'member' ? [`--gossip-bind-addr=127.0.0.1:${await freePort()}`] : [];
    const node = await startTimbala({ directory, extraArguments, config: 'rule_files: []\n' });
    t.after(() => node.kill().finally(() => removeDirectory(directory)));
    await postWrite(node.url, writeBody([oneSample({ __name__: 'up', job: 'node' }, Date.now(), 1)]));
    const failures: string[] = [];
    for (const { path, methods, parameters = '' } of routes.toSorted((a, b) => isLast(a) - isLast(b))) {
      const names: string[] = parameters.match(/\S+/g) ?? [];
      const usual = new URLSearchParams(names.map((name): [string, string] => [name, exampleOf(name)]));
      // A profile takes half a minute by default.
      const queries = new Set([names.includes('seconds') ? `?${usual}` : '', names.length > 0 ? `?${usual}` : '']);
      for (const [method, query] of methods.flatMap((each) => [...queries].map((text) => [each, text] as const))) {
        const target = path.replaceAll(/:\w+|\*/g, 'job') + query;
        const answer = await fetch(node.url + target, { method, redirect: 'manual' });
        // Some answers never end.
        if (answer.status === 500) failures.push(`${method} ${target}: ${await answer.text()}`);
        else await answer.body?.cancel();
      }
    }
    assert.deepEqual(failures, []);
    const { paths } = parse(await (await fetch(`${node.url}/api/v1/openapi.yaml`)).text()) as { paths: object };
    assert.ok('/api/v1/query' in paths);
    assert.doesNotMatch(readFileSync(join(directory, 'log'), 'utf8'), /PROGRAM_NOT_BUILT/);
  });
}
