// Answers with chunks over a storage in memory, decoded like a client of remote read does.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, SampleBuffer } from '../model/index.ts';
import {
  LimitedQueryControl,
  type Queryable,
  type SelectedSeries,
  ReplicaLabels,
  seriesView,
} from '../promql/index.ts';
import { MemoryQueryable } from '../promql/memory-queryable.ts';
import { encodeReadRequest, type ReadQuery, readChunkFrames, wrapSnappy } from '../wire/index.ts';
import { FloatChunkDecoder } from '../wire/prometheus-chunks/index.ts';
import { answerCall } from './answer.ts';
import type { QueryContext } from './call.ts';
import { Parameters } from './parameters.ts';
import { readRemoteReadTexts } from './remote-read.ts';
import type { HttpRequest } from '../ports/index.ts';
import { toApiError } from './errors.ts';
import { assertSurvivesMutations } from '../../test/support/mutations.ts';

const textsOf = (message: Uint8Array, queryText = ''): Promise<string[]> =>
  readRemoteReadTexts({ readBody: async () => wrapSnappy(message), queryText } as unknown as HttpRequest);

async function ask(
  queryable: Queryable,
  queries: readonly ReadQuery[],
  control = new LimitedQueryControl(),
  queryText = '',
): Promise<Awaited<ReturnType<typeof answerCall>>> {
  return answerTo(encodeReadRequest(queries, 'chunks'), queryable, control, queryText);
}

async function answerTo(
  message: Uint8Array,
  queryable: Queryable,
  control = new LimitedQueryControl(),
  queryText = '',
) {
  const texts = await textsOf(message, queryText);
  const view = seriesView(queryable, { replicaLabels: new ReplicaLabels() });
  return answerCall({ view: { ...view, lacks: view.warnings } } as QueryContext, {
    endpoint: 'remote_read',
    parameters: new Parameters(...texts),
    labelName: '',
    nowMs: 0,
    queuedMs: 0,
    control: () => control,
  });
}

interface ReadSeries {
  readonly query: number;
  readonly labels: string;
  readonly samples: SampleBuffer;
}

/** The series of each frame. */
async function decode(chunks: Iterable<Uint8Array>): Promise<ReadSeries[]> {
  const decoder = new FloatChunkDecoder();
  const series: ReadSeries[] = [];
  async function* body(): AsyncGenerator<Uint8Array> {
    yield* chunks;
  }
  for await (const frame of readChunkFrames(body())) {
    const samples = new SampleBuffer();
    for (const { encoding, data, minTimeMs, maxTimeMs } of frame.chunks) {
      const first = samples.count;
      decoder.decode(encoding, data, samples);
      assert.deepEqual([minTimeMs, maxTimeMs], [samples.timestampsMs[first], samples.timestampsMs[samples.count - 1]]);
    }
    const labels = frame.labels.map(([name, value]) => `${Buffer.from(name)}=${Buffer.from(value)}`).join();
    series.push({ query: frame.queryIndex, labels, samples });
  }
  return series;
}

const matching = (name: string): ReadQuery['matchers'] => [{ name: '__name__', operator: '=~', value: name }];

test('each query gets its series in order, with chunks of the samples in its range', async () => {
  const queryable = new MemoryQueryable();
  const timesMs = Float64Array.from({ length: 300 }, (_, i) => 1000 * i);
  for (const name of ['b', 'a', 'c']) {
    const value = name.charCodeAt(0);
    queryable.append(
      Labels.of({ __name__: name, é: '1' }),
      timesMs,
      timesMs.map((timeMs) => timeMs * value),
    );
  }
  const answer = await ask(queryable, [
    { startMs: 0, endMs: 299_000, matchers: matching('a|b') },
    { startMs: 5000, endMs: 6999, matchers: matching('c') },
    { startMs: 0, endMs: 1, matchers: matching('none') },
  ]);
  assert.equal(answer.status, 200);
  assert.equal(answer.headers['content-type'], 'application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse');
  const series = await decode(answer.chunks);
  assert.deepEqual(
    series.map(({ query, labels, samples }) => [query, labels, samples.count, samples.values[1]]),
    [
      [0, '__name__=a,é=1', 300, 97_000],
      [0, '__name__=b,é=1', 300, 98_000],
      [1, '__name__=c,é=1', 2, 6000 * 99],
    ],
  );
});

test('a mutated request is answered, or refused with status 400', async () => {
  const queryable = new MemoryQueryable();
  queryable.append(Labels.of({ __name__: 'a', job: 'b' }), Float64Array.of(1000, 2000), Float64Array.of(1, 2));
  const matchers = [...matching('a|b.*'), { name: 'job', operator: '!=', value: 'é' } as const];
  const queries = [
    { startMs: -1, endMs: 1_800_000_000_000, matchers },
    { startMs: 0, endMs: 1500, matchers: matching('a') },
  ];
  const valid = [encodeReadRequest(queries, 'chunks'), encodeReadRequest(queries, 'samples')];
  await assertSurvivesMutations(valid, /^400$/, async (message) => {
    const { status, chunks } = await answerTo(message, queryable).catch((error: unknown) => ({
      status: toApiError(error).status,
      chunks: [],
    }));
    if (status !== 200) throw new Error(`${status}`);
    return [...chunks];
  });
});

/** An endless series, which returns only as many samples as fit. It remembers how many were requested at a time. */
class EndlessSeries implements SelectedSeries {
  readonly labels = Labels.of({ __name__: 'endless' });
  largestCount = 0;
  readonly #valuesCount: number;

  /** `valuesCount`: number of different values, which repeat. */
  constructor(valuesCount: number) {
    this.#valuesCount = valuesCount;
  }

  read(into: SampleBuffer, range = { startMs: 0, endMs: 0 }): void {
    into.clear();
    const count = range.endMs - range.startMs + 1;
    into.reserve(count);
    this.largestCount = Math.max(this.largestCount, count);
    for (let i = 0; i < count; i++) {
      into.timestampsMs[i] = range.startMs + i;
      into.values[i] = i % this.#valuesCount;
    }
    into.count = count;
  }
}

test('a long series is read piece by piece, but sent as one', async () => {
  const endless = new EndlessSeries(1);
  const queryable = { select: async () => [{ series: [endless] }] } as unknown as Queryable;
  const count = 1_200_000;
  // Less than the memory of all samples at once.
  const control = new LimitedQueryControl({ bytesMax: 15 * count });
  const answer = await ask(queryable, [{ startMs: 0, endMs: count - 1, matchers: [] }], control);
  const series = await decode(answer.chunks);
  assert.deepEqual(
    series.map(({ samples }) => samples.count),
    [count],
  );
  assert.ok(series[0]?.samples.timestampsMs.subarray(0, count).every((timeMs, i) => timeMs === i));
  assert.ok(endless.largestCount < count / 2);
});

test('an error in the middle cuts the answer off, so that it does not look complete', async () => {
  const endless = new EndlessSeries(7);
  const broken = {
    labels: Labels.of({ __name__: 'f' }),
    read: () => {
      throw new Error('the disk is gone');
    },
  };
  const queryable = { select: async () => [{ series: [endless, broken] }] } as unknown as Queryable;
  const { chunks } = await ask(queryable, [{ startMs: 0, endMs: 700_000, matchers: [] }]);
  let sentBytes = 0;
  assert.throws(() => {
    for (const chunk of chunks) sentBytes += chunk.length;
  }, /the disk is gone/);
  assert.ok(sentBytes > 1024 * 1024);
});

test('unless a partial answer is asked for, damage found while reading cuts it off', async () => {
  const warnings: string[] = [];
  const damaged = { labels: Labels.of({ __name__: 'd' }), read: () => void warnings.push('part 7 is damaged') };
  const queryable = {
    select: async () => [{ series: [damaged] }],

    warnings: () => warnings,
  } as unknown as Queryable;
  const query = { startMs: 0, endMs: 1, matchers: [] };
  assert.deepEqual([...(await ask(queryable, [query], undefined, 'partial_response=true')).chunks], []);
  warnings.length = 0;
  const { chunks } = await ask(queryable, [query]);
  assert.throws(() => [...chunks], /READ_INCOMPLETE: part 7 is damaged/);
});

test('the client gets the first supported kind of answer that it accepts', async () => {
  const typeOf = async (...types: number[]): Promise<string | null> => {
    const message = Uint8Array.from(types.flatMap((type) => [0x10, type]));
    return new URLSearchParams((await textsOf(message))[0]).get('answer');
  };
  assert.equal(await typeOf(), 'samples');
  assert.equal(await typeOf(1, 0), 'chunks');
  assert.equal(await typeOf(0, 1), 'samples');
  assert.equal(await typeOf(7, 1), 'chunks');
  await assert.rejects(typeOf(7), /REMOTE_READ_TYPE: the client accepts neither SAMPLES nor STREAMED_XOR_CHUNKS/);
});
