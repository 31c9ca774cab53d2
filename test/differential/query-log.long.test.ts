// The query log of a real process, beside that of a real Prometheus.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { type Line, someLines } from '../support/query-log.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';

/** Such as `params.query: string`. */
const fieldsOf = (value: unknown, path = ''): string[] =>
  typeof value === 'object'
    ? Object.entries(value ?? {}).flatMap(([key, inner]) => fieldsOf(inner, `${path}.${key}`))
    : [`${path}: ${typeof value}`];

const binary = findPrometheus(3, false)?.path;

test(
  'the lines have the fields of Prometheus, and the same parameters',
  { skip: !binary && 'SKIPPED, NOT PROVED: no Prometheus 3' },
  async (t) => {
    const directory = temporaryDirectory('query-log');
    t.after(() => removeDirectory(directory));
    const config = 'global: {query_log_file: queries.log, evaluation_interval: 1s}\nrule_files: [rules.yml]\n';
    const asked = [
      [
        'query',
        { query: 'label_replace(\n vector(1),\r\n "a", \'"b\\\\\', "", ""\n) # \u2028 \u0007', time: '1700000000.5' },
      ],
      ['query_range', { query: 'vector(1)', start: '2024-01-31T13:00:00+01:00', end: '1706706000', step: '1m30s' }],
      ['query', { query: 'label_replace(vector(1), "a", "b", "c", "(")', time: '1' }],
    ] as const;
    const logOf = async (name: string, start: typeof startTimbala): Promise<Line[]> => {
      const own = join(directory, name);
      mkdirSync(own);
      writeFileSync(join(own, 'rules.yml'), 'groups: [{name: sums, rules: [{record: seven, expr: vector(7)}]}]');
      const server = await start({ directory: own, config });
      try {
        for (const [path, form] of asked)
          await (
            await fetch(`${server.url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(form) })
          ).text();
        const file = join(own, 'queries.log');
        const ofRules = await someLines(file, 1, ({ ruleGroup }) => ruleGroup);
        return [...(await someLines(file, asked.length, ({ httpRequest }) => httpRequest)), ...ofRules.slice(0, 1)];
      } finally {
        await server.stop();
      }
    };
    const theirs = await logOf('prometheus', (options) => startPrometheus({ ...options, binary: binary ?? '' }));
    const ours = await logOf('timbala', startTimbala);
    assert.equal(ours.length, theirs.length);
    for (const [index, expected] of theirs.entries()) {
      const line = ours[index] as Line;
      assert.deepEqual(
        fieldsOf(expected).filter((field) => !fieldsOf(line).includes(field)),
        [],
      );
      for (const field of ['level', 'msg', 'error', ...(expected.httpRequest ? ['params'] : [])])
        assert.deepEqual(line[field], expected[field]);
      assert.deepEqual({ ...line.httpRequest, ...expected.httpRequest }, { ...line.httpRequest });
    }
    assert.deepEqual(
      ours.map(({ outcome }) => outcome),
      ['success', 'success', 'execution', 'success'],
    );
    assert.deepEqual(
      [ours[3]?.['ruleGroup'], ours[3]?.params.query],
      [{ file: 'rules.yml', name: 'sums' }, 'vector(7)'],
    );
  },
);
