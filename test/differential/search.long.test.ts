// The search for names and values, by a real Prometheus and by a node that hold the same samples: the same lines.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs, SeededRandom } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { testSeed as seed } from '../support/seeds.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';
import { skipReason } from './pair.ts';

const prometheus = findPrometheus(3, false);
const searchesCount = 300;

const words = ['http', 'requests', 'total', 'HTTP', 'go', 'gc', 'node', 'cpu', 'seconds', 'größe', 'aab', 'aaab'];

function randomForm(random: SeededRandom): [string, string][] {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const term = (): string => {
    const word = Array.from({ length: random.below(4) === 0 ? 2 : 1 }, () => pick(words)).join(pick(['_', '', '.']));
    return random.below(3) === 0 ? [...word].filter(() => random.below(4) > 0).join('') : word.slice(random.below(3));
  };
  const form: [string, string][] = Array.from({ length: random.below(3) }, () => ['search[]', term()]);
  const sometimes = (name: string, values: readonly string[], refused: readonly string[]): void => {
    if (random.below(40) === 0) form.push([name, pick(refused)]);
    else if (random.below(3) === 0) form.push([name, pick(values)]);
  };
  sometimes('fuzz_threshold', ['0', '30', '70', '85'], ['101', 'x']);
  sometimes('fuzz_alg', ['jarowinkler', 'jarowinkler', 'subsequence'], ['other']);
  sometimes('case_sensitive', ['false', 'T'], ['no']);
  sometimes('sort_by', form.length > 0 ? ['score', 'alpha'] : ['alpha'], ['size', 'score']);
  if (form.some(([name, value]) => name === 'sort_by' && value === 'alpha')) sometimes('sort_dir', ['dsc'], ['up']);
  sometimes('limit', ['1', '7', '1000'], ['0', '10001']);
  sometimes('batch_size', ['1', '5'], ['-1']);
  sometimes('match[]', ['{job="a"}', '{job="b"}'], ['{job=""}', '{job=']);
  sometimes('start', ['0'], ['yesterday']);
  sometimes('label', ['job', 'absent'], ['']);
  return [...form, ['include_score', 'true'], ['label', 'path']];
}

test(
  `random searches are answered as Prometheus answers them (seed ${seed})`,
  { skip: prometheus ? false : skipReason },
  async (t) => {
    assert(prometheus);
    const directory = temporaryDirectory('search');
    t.after(() => removeDirectory(directory));
    const peer = await startPrometheus({
      directory: `${directory}/prometheus`,
      binary: prometheus.path,
      extraArguments: ['--enable-feature=search-api'],
    });
    t.after(() => peer.kill());
    const node = await startTimbala({ directory: `${directory}/timbala` });
    t.after(() => node.kill());
    const random = new SeededRandom(seed);
    const timeMs = Date.now() - secondMs;
    const series = Array.from({ length: 300 }, (_, i) => {
      const name = Array.from({ length: 1 + random.below(4) }, () => words[random.below(words.length)]).join('_');
      return oneSample({ __name__: name, path: `/${name}/${i}`, job: i % 2 === 0 ? 'a' : 'b' }, timeMs, 1);
    });
    for (const { url } of [peer, node]) assert.equal((await postWrite(url, writeBody(series))).status, 204);
    const ask = async (url: string, path: string, form: [string, string][]): Promise<string> => {
      // The node has metrics of its own.
      const body = new URLSearchParams(
        form.some(([name]) => name === 'match[]') ? form : [...form, ['match[]', '{job!="timbala"}']],
      );
      const answer = await fetch(`${url}/api/v1/search/${path}`, { method: 'POST', body });
      return `${answer.status} ${answer.headers.get('content-type')} ${await answer.text()}`;
    };
    let foundCount = 0;
    for (let i = 0; i < searchesCount; i++) {
      const path = ['metric_names', 'label_names', 'label_values'][random.below(3)] as string;
      const form = randomForm(random);
      // There is no such option or parameter here.
      const expected = (await ask(peer.url, path, form)).replace(/, see --web.search.max-limit| or search_expr/, '');
      if (expected.includes('"score"')) foundCount++;
      assert.equal(await ask(node.url, path, form), expected, `${path}?${new URLSearchParams(form).toString()}`);
    }
    assert.ok(foundCount > searchesCount / 10, `${foundCount} searches found something`);
  },
);
