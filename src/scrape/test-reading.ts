// Reads answers of one target without a network. Test-only.
import assert from 'node:assert/strict';
import { SimRandom } from '../../sim/random.ts';
import { filesOf, jobsOf, writtenSamples } from '../../sim/scrape/written.ts';
import { mib, present } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { NodeHashes, SystemClock } from '../node/index.ts';
import type { StreamingClient } from '../ports/index.ts';
import { WorkPacer } from '../targets/discovery/index.ts';
import { loadTestModule } from '../wasm/test-modules.ts';
import { ScrapeReader, noLayout } from './reading/scrape-reader.ts';
import { ScrapeRequest } from './reading/request.ts';
import { SharedRoom } from './reading/room.ts';
import { PreparedJob, type ScrapeTarget } from './target.ts';

const clock = new SystemClock();
const reader = new ScrapeReader(
  { clock, kernel: loadTestModule('scrape'), random: new SimRandom(1) },
  new WorkPacer(clock),
  { metadata: mib, plainBatch: mib / 4 },
);

/** The target `i` of the job `j`. */
export function targetOf(
  job: object,
  externalLabels = Labels.empty,
  get: StreamingClient['get'] = () => assert.fail(),
): ScrapeTarget {
  const ports = {
    clock,
    client: { get, post: () => assert.fail(), lookUp: () => assert.fail() },
    files: filesOf(),
    hashes: new NodeHashes(),
    userAgent: '',
    memoryBytes: 0,
  };
  const settings = present(jobsOf(JSON.stringify({ scrape_configs: [{ job_name: 'j', ...job }] }))[0], 'a job');
  const target = new PreparedJob(settings, { externalLabels, ownHost: undefined }, ports).targetOf(
    Labels.of({ __address__: 'i' }),
  );
  assert.ok('id' in target);
  return target;
}

/** The result takes an answer and the layout before it. `lines` has its floats, with their time if it is not that of the scrape. */
export function readingOf(job: object = {}, externalLabels = Labels.empty) {
  let answer: { body: Uint8Array; type: string };
  const get: StreamingClient['get'] = async (_url, _options, _signal, listener) => {
    listener.onHead(200, (name) => (name === 'content-type' ? answer.type : ''));
    listener.onData(answer.body);
  };
  const target = targetOf(job, externalLabels, get);
  return async (body: string | Uint8Array, layout = noLayout, type = 'text/plain') => {
    answer = { body: Buffer.from(body), type };
    const request = new ScrapeRequest(target, new SharedRoom(() => 256 * mib, 'answers'));
    await request.send(clock, 1000, () => {});
    const result = await reader.read({ request, layout, timeMs: 1, admit() {} });
    const samples = result.batch.chunks
      .flatMap(({ request }) => writtenSamples(request))
      .filter(({ labels }) => !/^(?:scrape_|up$)/.test(labels.metricName));
    const lines = samples.map(({ labels, value, timeMs }) => `${labels} ${value}${timeMs === 1 ? '' : ` ${timeMs}`}`);
    return {
      ...result,
      samples,
      lines: lines.map((line) => line.replace(/\{instance="i", job="j"\}|, instance="i", job="j"/, '')),
    };
  };
}
