// Random queries over native histograms, to a real Prometheus and to our engine over the same samples in memory: the answers must be
// the same text, annotations and errors included. So must those of a node that has the samples in parts and in its head. Seed and number
// as in promql.long.test.ts. With TIMBALA_TEST_RECORD=1 short answers of Prometheus are kept in test/golden/promql/histograms.jsonl.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { Pool } from 'undici';
import { sendBody } from '../../bench/load/sender.ts';
import { SeededRandom } from '../../src/base/index.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { testSeed as seed } from '../support/seeds.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';
import { answerLines, type HistogramQuestion, linesOf, nextQuestion, stepMs } from './histogram-answers.ts';
import { histogramWriteRequest, loadHistograms, makeHistogramData } from './histogram-data.ts';
import { HistogramQueries } from './histogram-queries.ts';
import { skipReason } from './pair.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 600);
const nodeQueriesCount = 100;
const reportedMax = 20;
/** As in promql.long.test.ts: the order of a hash map may change the last digits of a sum. */
const attempts = 64;
const recordsMax = 250;
const recordedTextMax = 1200;

const prometheus = findPrometheus(3, false);

async function startLoaded(t: TestContext, binary: string, body: Uint8Array): Promise<PrometheusApi> {
  const directory = temporaryDirectory('histograms');
  t.after(() => removeDirectory(directory));
  const features = ['experimental-functions', 'extended-range-selectors'];
  const extraArguments = [`--enable-feature=${features.map((name) => `promql-${name}`).join()}`];
  const peer = await startPrometheus({ directory, binary, extraArguments });
  t.after(() => peer.kill());
  await send(peer.url, body);
  return new PrometheusApi(peer.url);
}

async function send(url: string, body: Uint8Array): Promise<void> {
  const pool = new Pool(url);
  await sendBody(pool, body);
  await pool.close();
}

async function askServer(api: PrometheusApi, { query, startMs, endMs }: HistogramQuestion): Promise<string[]> {
  const answer = await (endMs === undefined
    ? api.query({ query, timeMs: startMs })
    : api.queryRange({ query, startMs, endMs, stepMs }));
  return linesOf(answer as Parameters<typeof linesOf>[0]);
}

/** Undefined if the answers are the same. */
function differenceOf({ query, startMs, endMs }: HistogramQuestion, found: string[], expected: string[]) {
  if (found.join('\n') === expected.join('\n')) return undefined;
  const at = Math.max(found.length, expected.length);
  const first = Array.from({ length: at }, (_, i) => i).find((i) => found[i] !== expected[i]) ?? 0;
  const [our, their] = [found, expected].map((lines) => lines[first]?.slice(0, 700) ?? 'nothing');
  return `${query}\n  ${endMs === undefined ? 'at' : `to ${endMs} from`} ${startMs}: ${our}\n  instead of ${their}`;
}

test(
  `random queries over histograms are answered as Prometheus answers them (seed ${seed}, ${queriesCount} queries)`,
  { skip: prometheus ? false : skipReason },
  async (t) => {
    assert(prometheus);
    const series = makeHistogramData(seed);
    const theirs = await startLoaded(t, prometheus.path, wrapSnappy(histogramWriteRequest(series)));
    const queryable = new MemoryQueryable();
    loadHistograms(queryable, series);
    const random = new SeededRandom(seed);
    const queries = new HistogramQueries(random);
    const differences: string[] = [];
    const records: string[] = [];
    let filledCount = 0;
    for (let i = 0; i < queriesCount; i++) {
      const question = nextQuestion(queries, random);
      const found = await answerLines(question, queryable);
      let difference: string | undefined;
      for (let attempt = 0; attempt < attempts; attempt++) {
        difference = differenceOf(question, found, await askServer(theirs, question));
        if (!difference) break;
      }
      if (found.some((line) => line.includes('"count"'))) filledCount++;
      if (difference) differences.push(difference);
      else if (found.length > 0) records.push(JSON.stringify({ ...question, answer: found }));
    }
    if (process.env['TIMBALA_TEST_RECORD'] === '1') {
      const kept = records.filter(({ length }) => length <= recordedTextMax).slice(0, recordsMax);
      writeFileSync(new URL('../golden/promql/histograms.jsonl', import.meta.url), `${kept.join('\n')}\n`);
    }
    const shown = differences.slice(0, reportedMax).join('\n');
    assert.equal(differences.length, 0, `${differences.length} of ${queriesCount} answers differ:\n${shown}`);
    assert(filledCount > queriesCount / 10, `only ${filledCount} answers had histograms`);
  },
);

test(`a node answers random queries over histograms as the engine does over memory (seed ${seed})`, async (t) => {
  const directory = temporaryDirectory('histograms');
  t.after(() => removeDirectory(directory));
  const node = await startTimbala({ directory });
  t.after(() => node.kill());
  const series = makeHistogramData(seed);
  const half = series.length >> 1;
  await send(node.url, wrapSnappy(histogramWriteRequest(series.slice(0, half))));
  const flushed = await fetch(`${node.url}/internal/flush`, { method: 'POST' });
  assert(flushed.ok, await flushed.text());
  await send(node.url, wrapSnappy(histogramWriteRequest(series.slice(half))));
  const api = new PrometheusApi(node.url);
  const queryable = new MemoryQueryable();
  loadHistograms(queryable, series);
  const random = new SeededRandom(seed);
  const queries = new HistogramQueries(random);
  for (let i = 0; i < nodeQueriesCount; i++) {
    const question = nextQuestion(queries, random);
    assert.deepEqual(await askServer(api, question), await answerLines(question, queryable), question.query);
  }
});
