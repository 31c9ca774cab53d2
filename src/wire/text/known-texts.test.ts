import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../../sim/random.ts';
import { writtenSamples } from '../../../sim/scrape/written.ts';
import { damaged, RandomExporter } from '../../../test/scrape/random-answers.ts';
import { testRandom } from '../../../test/support/seeds.ts';
import { mib } from '../../base/index.ts';
import { scrapeKeyBytes } from '../../wasm/index.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { FieldReader } from '../field-reader.ts';
import { unwrapSnappy } from '../snappy.ts';
import { KnownTexts } from './known-texts.ts';
import { type TranslatedText, translateText } from './translate.ts';

function contentOf({ bodies, samplesCount }: TranslatedText): unknown {
  const request = Buffer.concat(bodies.map((body) => unwrapSnappy(body, mib)));
  const metadata: string[] = [];
  for (const reader = FieldReader.of(request); reader.next();) {
    if (reader.field === 3) metadata.push(reader.text());
    else reader.skip();
  }
  return { samplesCount, metadata, samples: writtenSamples(request) };
}

test('the fast way gives what the other one gives, or nothing, also for damaged texts', async () => {
  const random = testRandom();
  const key = new Uint8Array(scrapeKeyBytes);
  new SimRandom(1).fill(key);
  const texts = new KnownTexts(loadTestModule('scrape'), key, 8 * mib);
  let takenCount = 0;
  for (let round = 0; round < 40; round++) {
    const exporter = new RandomExporter(random, 't', 1.7e12, round % 2 ? 'text' : 'openmetrics');
    const usual = Buffer.from(String(exporter.next()).replaceAll(/ \t| # \{.*/g, ''));
    for (let count = 0; count < 12; count++) {
      const text = count < 3 ? usual : damaged(random, usual);
      const terms = { labels: [['zone', `z${count % 2}`]] as const, timeMs: count };
      const fast = texts.translate(text, terms);
      if (fast) assert.deepEqual(contentOf(fast), contentOf(await translateText(text, terms, 8 * mib)), String(text));
      takenCount += Number(fast !== undefined);
    }
  }
  assert.ok(takenCount > 80, `${takenCount}`);
});
