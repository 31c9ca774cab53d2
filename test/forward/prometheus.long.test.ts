// A node and a real Prometheus scrape the same random targets, and send to a recorder through the same random relabeling. Their scrapes
// have different times, so each series is compared by the changes of its value. Each answer is repeated until both have sent it.
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { readLabelPairs } from '../../src/wire/exposition/index.ts';
import { FieldReader, unwrapSnappy } from '../../src/wire/index.ts';
import { contentTypes, RandomExporter } from '../scrape/random-answers.ts';
import { randomStep } from '../scrape/random-jobs.ts';
import { storedPoints } from '../scrape/stored-scrapes.ts';
import { dataAt, eventually, scratchFolder, serve, startBoth, withoutPrometheus as skip } from '../scrape/support.ts';
import { postWrite } from '../fixtures/server/node.ts';
import { testRandom } from '../support/seeds.ts';
import { startTimbala } from '../support/servers.ts';
import { forwarding } from './site.ts';

/** Storage sorts labels by itself, but other receivers demand it of the sender. */
function assertSorted(request: Uint8Array): void {
  for (const reader = FieldReader.of(request); reader.next();) {
    const pairs = reader.field === 1 ? readLabelPairs(reader.message()) : (reader.skip(), []);
    assert.deepEqual(pairs, Labels.of(pairs).entries());
  }
}

/** The encoder of Prometheus omits a value that equals 0, and so loses its sign. A node keeps it. */
const withoutSignOfZero = (text: string): string => text.replaceAll('0 (8000000000000000)', '0 (0)');

/** A line for each series with the changes of its value, for each exemplar, and for each entry of metadata. */
async function recordedAt(url: string): Promise<Set<string>> {
  const points = (await storedPoints(url, 0, Date.now())).filter(({ labels }) => /^t\d/.test(labels.metricName));
  const { exemplars = [], samples = [] } = Object.groupBy(points, ({ text }) =>
    text.startsWith('exemplar') ? 'exemplars' : 'samples',
  );
  const changes = [...Map.groupBy(samples, ({ labels }) => String(labels))].flatMap(([series, all]) => {
    const texts = all.sort((a, b) => a.timeMs - b.timeMs).map(({ text }) => withoutSignOfZero(text));
    // On a busy machine, a scrape of either server may time out. So a stale marker counts only while it ends a series.
    const kept = texts.filter((text, index) => text !== 'stale' || index === texts.length - 1);
    return kept[0] === 'stale'
      ? []
      : `${series}: ${kept.filter((text, index) => text !== kept[index - 1]).join(' | ')}`;
  });
  const metadata = Object.entries(await dataAt<object>(url, 'metadata')).filter(([name]) => /^t\d/.test(name));
  return new Set([
    ...changes,
    ...exemplars.map(({ labels, text }) => `${labels} ${withoutSignOfZero(text)}`),
    ...metadata.map((each) => JSON.stringify(each)),
  ]);
}

test(
  'a node sends the labels, bits, markers, histograms, exemplars and metadata that Prometheus sends',
  { skip },
  async (t) => {
    const random = testRandom();
    const exporters = Array.from({ length: 24 }, (_, index) => new RandomExporter(random, `t${index}`, 0)).filter(
      ({ hasTimes }) => !hasTimes,
    );
    let answers = exporters.map((exporter) => exporter.next());
    const ours = await startTimbala({ directory: scratchFolder() });
    const theirs = await startTimbala({ directory: scratchFolder() });
    t.after(() => Promise.all([ours.kill(), theirs.kill()]));
    const protocols = new Set<string>();
    const scrapes = new Map<string, number>();
    const address = await serve(t, async (request, response) => {
      const { url = '', method, headers } = request;
      const index = Number(url.slice(1));
      const isOurs = headers['user-agent']?.startsWith('Timbala');
      if (method === 'GET') {
        scrapes.set(`${isOurs}${url}`, 1 + (scrapes.get(`${isOurs}${url}`) ?? 0));
        return response
          .writeHead(200, { 'content-type': contentTypes[exporters[index]?.format ?? 'text'] })
          .end(answers[index]);
      }
      const body = new Uint8Array(await buffer(request));
      assertSorted(unwrapSnappy(body, 32 * mib));
      protocols.add(
        ['content-type', 'content-encoding', 'x-prometheus-remote-write-version'].map((name) => headers[name]).join(),
      );
      return response
        .writeHead((await postWrite((isOurs ? ours : theirs).url, body).catch(() => undefined))?.status ?? 503)
        .end();
    });
    const names = ['__name__', 'a', 'b', 'zone', 'id', 'site', 'instance', 'job', 'exported_instance', 'exported_job'];
    const entryOf = (index: number) => ({
      url: `http://${address}/write`,
      send_exemplars: index !== 1,
      send_native_histograms: index !== 2,
      queue_config: { batch_send_deadline: '200ms' },
      metadata_config: { send_interval: '1s' },
      write_relabel_configs: [
        // Series must stay apart, because a receiver would keep either of two that get the same labels.
        { action: 'labelmap', regex: '([^_].*)', replacement: 'kept_$1' },
        ...Array.from({ length: 3 }, () => randomStep(random, names, ['a', 'zone', 'new', 'site'])),
        { target_label: 'entry', replacement: `${index}` },
      ],
    });
    const { remote_write, timbala } = forwarding(
      Object.fromEntries([...'abcdef'].map((name, index) => [name, entryOf(index)])),
    );
    const settings = {
      global: {
        scrape_interval: '2s',
        scrape_native_histograms: true,
        external_labels: { site: 'north', zone: 'any' },
      },
      scrape_configs: exporters.map((_, index) => ({
        job_name: `t${index}`,
        metrics_path: `/${index}`,
        static_configs: [{ targets: [address] }],
      })),
      remote_write,
    };
    await startBoth(t, settings, { timbala: { ...timbala, store_external_labels: false } });

    let lines: string[] = [];
    for (let round = 0; round < 4; round++) {
      lines = await eventually(async () => {
        scrapes.clear();
        await eventually(() =>
          assert.equal([...scrapes.values()].filter((count) => count > 2).length, 2 * exporters.length),
        );
        const [own, expected] = await Promise.all([recordedAt(ours.url), recordedAt(theirs.url)]);
        assert.deepEqual(
          [...own.difference(expected)].sort().slice(0, 3),
          [...expected.difference(own)].sort().slice(0, 3),
        );
        return [...own];
      });
      answers = exporters.map((exporter) => exporter.next());
    }
    assert.equal(protocols.size, 1, [...protocols].join('\n'));
    for (const sign of [') | ', '| stale', '"schema"', ' exemplar ', '"help"']) {
      const { length } = lines.filter((line) => line.includes(sign));
      t.diagnostic(`${length} lines with ${sign}`);
      assert.ok(length > 0);
    }
  },
);
