import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { importOf } from '../../../test/fixtures/import/text-import.ts';
import { SampleSender } from '../../wire/text/index.ts';
import { SampleLedger } from './sample-ledger.ts';

test('a repeated time with another value is found in every format, but not descending times or equal values', async () => {
  const formats: Record<string, (samples: readonly (readonly [number, number])[]) => string> = {
    'a.csv': (samples) => `time,value,metric\n${samples.map(([time, value]) => `${time},${value},up\n`).join('')}`,
    'a.prom': (samples) =>
      `# A comment\n${samples.map(([time, value], i) => `up${i % 3 === 0 ? '{}' : ''} ${value} ${time}\n`).join('')}`,
    'a.jsonl': (samples) =>
      `\n${samples.map(([time, value]) => `{"metric":{"__name__":"up"},"values":[${value}],"timestamps":[${time}]}\n`).join('')}`,
  };
  for (const [name, textOf] of Object.entries(formats)) {
    const conflictOf = async (values: readonly number[]) => {
      const samples = [2, 1, 2, 1].map((second, i) => [1_704_067_200_000 + 1000 * second, values[i] ?? 0] as const);
      return (await importOf(textOf(samples), { name })).findings.get('conflict');
    };
    assert.equal(await conflictOf([5, 6, 5, 6]), undefined, name);
    assert.deepEqual(await conflictOf([5, 6, 7, 4]), { count: 2, firstLine: 4 }, name);
  }
});

test('a conflict is found millions of samples later', () => {
  let filesCount = 0;
  using ledger = new SampleLedger(() => (filesCount++, new SimDisk().open('samples', 'create')));
  const sender = new SampleSender({ labels: [], send: async () => {} });
  const series = ['a', 'b', 'c'].map((name) => sender.newSeries([['__name__', name]]));
  let line = 0;
  for (let timeMs = 2 ** 40; line < 2_400_000; timeMs += 15_000)
    for (const each of series) ledger.add(each, timeMs, line, 0, ++line);
  assert.equal(ledger.conflicts(), undefined);
  for (const each of series) ledger.add(each, 2 ** 40, 1, 0, ++line);
  assert.deepEqual([ledger.conflicts(), filesCount], [{ count: 2, firstLine: 2_400_001 }, 1]);
});
