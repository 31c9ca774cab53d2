// Random templates give the text that promtool gives, errors included. TIMBALA_TEST_SEED chooses others.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { AlertTemplate, Expansion } from '../../src/rules/template/index.ts';
import { MemoryStorage } from '../../src/rules/unit/memory-storage.ts';
import { testSeed } from '../support/seeds.ts';
import { randomTemplate, sampleLabels } from './random-templates.ts';
import { promtool, Scratch, withoutPromtool } from './support.ts';

const templatesCount = 5000;
const values = [0, 1, -1.5, 0.000_123_456, 0.995, 1234.5678, 1e7, 3661.9, 1e21, 1_643_114_203.25, Infinity, Number.NaN];
const others = { b: 2.5, a: 1e6, c: -3 };
/** Where docs/operating/rules.md says that a template can do less than in Prometheus. */
const documentedLimits = /%![xX]\(float64=|more than 65536 characters/;
const externalUrl = 'http://metrics.example/sub';

const scratch = new Scratch();
const storage = new MemoryStorage(1);
storage.showUntil(0);
await storage.append(
  Object.entries(others).map(([id, value]) => ({ labels: Labels.of({ __name__: 'other', id }), timeMs: 0, value })),
);

async function expand(text: string, value = 1, alertName = 'A'): Promise<string> {
  const expansion = new Expansion({
    alertName,
    nowMs: 0,
    externalLabels: Labels.of({ site: 'north' }),
    externalUrl,
    async query(expression) {
      const [result] = await storage.query([{ text: expression, timeMs: 0 }]);
      return result instanceof Error ? result : (result?.samples ?? []);
    },
  });
  const sample = { labels: Labels.of({ __name__: 'input', ...sampleLabels }), timeMs: 0, value };
  return (await expansion.expand([['', new AlertTemplate(text)]], sample))[0]?.[1] ?? '';
}

const ruleFile = (name: string, texts: readonly string[]): string =>
  scratch.write(name, {
    groups: [{ name: 'g', rules: texts.map((text, i) => ({ alert: `A${i}`, expr: 'input', annotations: { text } })) }],
  });

/** What promtool says about the texts that it does not find as expected. */
async function differences(texts: readonly string[], expected: readonly string[], value: number): Promise<string[]> {
  const input = Labels.of({ __name__: 'input', ...sampleLabels }).toString();
  const file = scratch.write('test.yml', {
    rule_files: [ruleFile('rules.yml', texts)],
    tests: [
      {
        external_labels: { site: 'north' },
        external_url: externalUrl,
        input_series: [
          { series: input, values: String(value).replace('Infinity', 'Inf') },
          ...Object.entries(others).map(([id, each]) => ({ series: `other{id="${id}"}`, values: String(each) })),
        ],
        alert_rule_test: expected.map((text, i) => ({
          eval_time: '0s',
          alertname: `A${i}`,
          exp_alerts: [{ exp_labels: sampleLabels, exp_annotations: { text } }],
        })),
      },
    ],
  });
  const { isSuccess, output } = await promtool('test', 'rules', file);
  const found = [...output.matchAll(/alertname: A(\d+),[^]*?Annotations:(.*)[^]*?Annotations:(.*)/g)];
  const unread = [...output.matchAll(/"A(\d+)": (.*)/g)].map(
    ([, index, reason]) => `only promtool refuses ${texts[Number(index)]}: ${reason}`,
  );
  if (unread.length > 0) return unread;
  assert.equal(isSuccess, found.length === 0, output);
  return found.map(
    ([, index, ours, theirs]) => `${texts[Number(index)]} with ${value}\n  ours   ${ours}\n  theirs ${theirs}`,
  );
}

test(`${templatesCount} random templates give promtool's text`, { skip: withoutPromtool }, async () => {
  const random = new SeededRandom(testSeed);
  const refused: string[] = [];
  const wrong: string[] = [];
  let errorsCount = 0;
  for (const value of values) {
    const texts: string[] = [];
    const expected: string[] = [];
    while (texts.length < templatesCount / values.length) {
      const text = randomTemplate(random);
      // See the next test.
      if (/[^$]externalURL/.test(text)) continue;
      // A typing mistake in the label leaves the order of a result to chance.
      if (/sortByLabel "[id]"/.test(text)) continue;
      const expansion = await expand(text, value, `A${texts.length}`).catch(() => void refused.push(text));
      if (expansion === undefined || documentedLimits.test(expansion)) continue;
      texts.push(text);
      expected.push(expansion);
      errorsCount += Number(expansion.startsWith('<error'));
    }
    wrong.push(...(await differences(texts, expected, value)));
  }
  const { output } = await promtool('check', 'rules', ruleFile('refused.yml', refused));
  wrong.push(...refused.filter((_, i) => !output.includes(`"A${i}"`)).map((text) => `only we refuse ${text}`));
  assert.equal(
    wrong.length,
    0,
    wrong
      .sort((a, b) => a.length - b.length)
      .slice(0, 30)
      .join('\n'),
  );
  assert.ok(
    refused.length > 50 && errorsCount > 50 && errorsCount < templatesCount / 3,
    `${refused.length}, ${errorsCount}`,
  );
  assert.equal((await differences(['{{ 1 }}'], ['2'], 1)).length, 1, 'a difference is found');
});

test('a malformed index in a format gives the complaint of Go', { skip: withoutPromtool }, async () => {
  const texts = ['%[1T', '%[2v %[1]T', '%[x]v', '%[]v.', '%['].map((format) => `{{ printf "${format}" 1 2 }}`);
  const expected = await Promise.all(texts.map((text) => expand(text)));
  assert.deepEqual(await differences(texts, expected, 1), []);
});

test('the functions that fail in promtool, for want of an address', async () => {
  assert.equal(await expand('{{externalURL}} {{pathPrefix}}'), `${externalUrl} /sub`);
});

test('a template that would not end, or would fill the memory, gives an error at once', async () => {
  const endless = [
    '{{range 1000000000}}{{range 1000000000}}{{end}}{{end}}',
    '{{define "t"}}{{template "t"}}{{end}}{{template "t"}}',
    '{{$x := "ab"}}{{range 60}}{{$x = print $x $x}}{{end}}',
    '{{range 5000}}{{printf "%999999d" 1}}{{end}}',
    '{{$x := 1}}{{range 60}}{{$x = args $x $x}}{{end}}{{$x}}',
    '{{range $i := 100}}{{query (printf "vector(%d)" $i)}}{{end}}',
  ];
  for (const text of endless) {
    const before = process.cpuUsage();
    assert.match(await expand(text), /^<error expanding template: .{0,400}$/s, text);
    assert.ok(process.cpuUsage(before).user < 2e6, text);
  }
  assert.throws(() => new AlertTemplate(`{{${'('.repeat(20_000)}1${')'.repeat(20_000)}}}`), /TEMPLATE_INVALID/);
});
