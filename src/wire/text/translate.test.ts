import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../../base/index.ts';
import { translateText } from './translate.ts';

const translated = (text: string): ReturnType<typeof translateText> =>
  translateText(Buffer.from(text), { labels: [], timeMs: 1_700_000_000_000 }, mib);

test('labels may follow a name after spaces, also if the line before has that name alone', async () => {
  assert.deepEqual(await translated('up 1\nup {job="a"} 2\nup\t 3\n'), await translated('up 1\nup{job="a"} 2\nup 3\n'));
});

test('a native histogram is recognised, with labels or without, whatever the line before has', async () => {
  for (const before of ['a', 'a{b="c"}']) {
    for (const series of ['a', 'a{b="c"}']) {
      const text = `${before} 1
${series} {count:1}
`;
      await assert.rejects(translated(text), /line 2: the text format has no native histograms/, text);
    }
  }
});
