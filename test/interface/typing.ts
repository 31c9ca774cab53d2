// `npm run trial -- typing`: how fast the web interface answers to typing, in a real browser, while a graph over 10,000 series is open,
// and the node knows 100,000 names of metrics, among which each key searches.
import { join } from 'node:path';
import { postWrite, oneSample, writeBody } from '../fixtures/server/node.ts';
import { machine, median } from '../../bench/report.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const namesCount = 100_000;
const seriesCount = 10_000;
const perRequest = 10_000;
const typed = 'sum by (job) (rate(many_4711_request_duration';

async function measure(directory: string): Promise<number[]> {
  const browser = await openBrowser();
  if (!browser)
    throw new Error('CHROMIUM_MISSING: install the package `chromium`, or name one in TIMBALA_TEST_CHROMIUM');
  const node = await startTimbala({ directory: join(directory, 'node') });
  try {
    const nowMs = Date.now();
    const write = async (count: number, labelsOf: (index: number) => Record<string, string>): Promise<void> => {
      for (let first = 0; first < count; first += perRequest) {
        const series = Array.from({ length: perRequest }, (_, index) =>
          oneSample(labelsOf(first + index), nowMs, index),
        );
        const answer = await postWrite(node.url, writeBody(series));
        if (!answer.ok) throw new Error(await answer.text());
      }
    };
    await write(namesCount, (index) => ({ __name__: `many_${index}_request_duration_seconds`, job: 'many' }));
    await write(seriesCount, (index) => ({ __name__: 'drawn', instance: `host-${index}.example:9100` }));
    const site = await WatchedPage.open(browser, `${node.url}/query?g0.expr=drawn&g0.range_input=5m`);
    await site.page.locator('.legend li').first().waitFor();
    // The first keys fetch the names.
    await site.typingMs('many_');
    const times = await site.typingMs(typed);
    await site.close();
    return times;
  } finally {
    await browser.close();
    await node.stop();
  }
}

const directory = temporaryDirectory('typing');
try {
  const times = await measure(directory);
  const figures = `median ${median(times).toFixed(0)} ms, slowest ${Math.max(...times).toFixed(0)} ms`;
  console.log(`${machine()}\nfrom a key to the next picture, of ${times.length} keys: ${figures}`);
} finally {
  removeDirectory(directory);
}
