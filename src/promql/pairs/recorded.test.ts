import assert from 'node:assert/strict';
import { test } from 'node:test';
import { casesCount, testRandom } from '../../../test/support/seeds.ts';
import { type Sent, united } from '../../../test/view/model.ts';
import { evaluationsCount, randomRecording } from '../../../test/view/restarts.ts';
import { minuteMs, secondMs } from '../../base/index.ts';
import { Labels, nameMatcher, SampleBuffer } from '../../model/index.ts';
import { BoundedMap } from '../known-selectors.ts';
import { MemoryQueryable, setStale } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { Queryable, TimeRange } from '../queryable.ts';
import { PairedQueryable } from './paired-queryable.ts';
import { ReplicaLabels } from './replica-labels.ts';

type Named = Readonly<Record<string, string>> & { readonly __name__: string };

const control = new LimitedQueryControl();
const recorded = { __name__: 'job:requests:rate5m' };

function storageOf(labels: Named, all: readonly Sent[]): MemoryQueryable {
  const storage = new MemoryQueryable();
  for (const { server, scrapes } of all) {
    const values = Float64Array.from(scrapes, ({ value }) => value);
    for (const [at, { kind }] of scrapes.entries()) if (kind === 'stale') setStale(values, at);
    storage.append(
      Labels.of({ ...labels, __replica__: server }),
      Float64Array.from(scrapes, ({ timeMs }) => timeMs),
      values,
    );
  }
  return storage;
}

/** Each sample as its time and value. A stale marker has the value 0. */
async function shown(storage: Queryable, { __name__: name }: Named, range: TimeRange): Promise<number[][]> {
  const paired = new PairedQueryable(storage, new ReplicaLabels(), new BoundedMap());
  const [selection] = await paired.select([{ matchers: [nameMatcher(name)], ...range }], control);
  const samples = new SampleBuffer();
  selection?.series[0]?.read(samples);
  return Array.from({ length: samples.count }, (_, at) => [
    samples.timestampsMs[at] as number,
    samples.values[at] || 0,
  ]);
}

/** Every 30 seconds for an hour. The first server, whose value is 1, misses some evaluations in the tenth minute. */
function restarted(missedCount: number): Sent[] {
  const timesMs = Array.from({ length: 120 }, (_, i) => i * 30 * secondMs);
  return [timesMs.toSpliced(20, missedCount), timesMs].map((each, index) => ({
    server: `server-${index}`,
    scrapes: each.map((timeMs) => ({ timeMs, kind: 'float', value: index + 1, startMs: 0 })),
  }));
}

/** The first and the last minute in which the second server is shown. */
async function minutesOfSecond(labels: Named, missedCount: number): Promise<number[]> {
  const samples = await shown(storageOf(labels, restarted(missedCount)), labels, { startMs: 0, endMs: 60 * minuteMs });
  const minutes = samples.flatMap(([timeMs = 0, value]) => (value === 2 ? timeMs / minuteMs : []));
  return minutes.filter((_, at) => at === 0 || at === minutes.length - 1);
}

test('a server that returns gives way for 15 minutes, and the servers stay 75 seconds apart', async () => {
  assert.deepEqual(await minutesOfSecond(recorded, 2), [11, 24]);
  assert.deepEqual(await minutesOfSecond(recorded, 1), [], 'one missed evaluation is no restart');
});

test('a name is recorded with two colons, or with one and no instance', async () => {
  assert.deepEqual(await minutesOfSecond({ ...recorded, instance: 'a' }, 2), [11, 24]);
  assert.deepEqual(await minutesOfSecond({ __name__: 'job:requests' }, 2), [11, 24]);
  assert.deepEqual(await minutesOfSecond({ __name__: 'vllm:requests', instance: 'a' }, 2), [10, 10.5]);
  assert.deepEqual(await minutesOfSecond({ __name__: 'requests' }, 2), [10, 10.5]);
});

test('scraped pairs are selected without the past of recorded ones', async () => {
  for (const [labels, minutes] of [
    [{ __name__: 'vllm:requests', instance: 'a' }, 5],
    [recorded, 25],
  ] as const) {
    const storage = storageOf(labels, restarted(0));
    const startsMs: number[] = [];
    const select: Queryable['select'] = (requests) => {
      startsMs.push(...requests.map(({ startMs }) => startMs));
      return storage.select(requests, control);
    };
    await shown(Object.assign(new MemoryQueryable(), { select }), labels, {
      startMs: 40 * minuteMs,
      endMs: 45 * minuteMs,
    });
    assert.deepEqual(startsMs, [40 * minuteMs, (40 - minutes) * minuteMs]);
  }
});

test('random pairs with restarts equal the model, however a query is cut', async () => {
  const random = testRandom();
  for (let run = 0; run < casesCount(40, 400); run++) {
    const { intervalMs, sent } = randomRecording(random, 0, 'float');
    const storage = storageOf(recorded, sent);
    const expected = united(sent, true);
    for (let cut = 0; cut < 20; cut++) {
      const startMs = random.below(evaluationsCount * intervalMs);
      const endMs = startMs + random.below(intervalMs * (cut % 2 === 0 ? 4 : evaluationsCount));
      const within = expected.filter(({ timeMs }) => timeMs >= startMs && timeMs <= endMs);
      assert.deepEqual(
        await shown(storage, recorded, { startMs, endMs }),
        within.map(({ timeMs, value }) => [timeMs, value]),
        `run ${run}, from ${startMs} to ${endMs}`,
      );
    }
  }
});
