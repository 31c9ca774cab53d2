// Lists of label names and values look for one series with each pair, in heads and in parts. They must equal a look at every series.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, mib, minuteMs } from '../../base/index.ts';
import { compareUtf8, encodeLabels, Labels, Matcher } from '../../model/index.ts';
import { Head, HeadReader } from '../../wasm/index.ts';
import { partOf } from '../../../test/fixtures/storage/parts.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { HeadIndex } from '../head/head-postings.ts';
import { PartCaches, type TimeInterval } from '../part/index.ts';

const early = 10 * minuteMs;
const late = 100 * minuteMs;

/** Pods 0 to 9 end early, and 10 to 19 begin late. So does the job `batch`, and with it the label `step`. Only one series has `rare`. */
const all = Array.from({ length: 40_000 }, (_, at) => {
  const pod = Math.floor(at / 200);
  const metric = at % 200;
  const isBatch = pod === 30 && metric > 196;
  const labels = Labels.of({
    __name__: `metric_${metric}`,
    pod: `pod-${String(pod).padStart(3, '0')}`,
    job: isBatch ? 'batch' : `job-${pod % 3}`,
    team: `team-${pod % 2}`,
    step: isBatch ? 'load' : '',
    rare: at === 39_999 ? 'yes' : '',
  });
  return { labels, timesMs: pod < 10 || isBatch ? [early] : pod < 20 ? [late] : [early, late] };
}).sort((a, b) => Labels.compare(a.labels, b.labels));

const recent = { startMs: hourMs, endMs: 2 * hourMs };
const ranges = [recent, { startMs: 0, endMs: hourMs }, { startMs: 0, endMs: 2 * hourMs }, { startMs: 0, endMs: 1 }];
const selectors = [
  [],
  [new Matcher('team', '=', 'team-1')],
  [new Matcher('job', '!=', 'job-1')],
  [new Matcher('__name__', '!=', 'metric_0')],
  [new Matcher('__name__', '=', 'metric_199')],
  [new Matcher('job', '=', 'none')],
];

interface Lists {
  names(matchers: readonly Matcher[], range: TimeInterval): string[];
  values(name: string, matchers: readonly Matcher[], range: TimeInterval): string[];
}

function checkLists(lists: Lists): void {
  const sorted = (texts: Iterable<string>): string[] => [...texts].sort(compareUtf8);
  for (const range of ranges) {
    const inRange = all.filter(({ timesMs }) => timesMs.some((ms) => ms >= range.startMs && ms <= range.endMs));
    for (const matchers of selectors) {
      const found = inRange.filter(({ labels }) => matchers.every((matcher) => matcher.matchesLabels(labels)));
      const names: string[] = [];
      for (const name of ['__name__', 'job', 'missing', 'pod', 'rare', 'step', 'team']) {
        const values = new Set(found.map(({ labels }) => labels.get(name)).filter(Boolean));
        assert.deepEqual(
          sorted(lists.values(name, matchers, range)),
          sorted(values),
          `${name} of {${matchers.join()}}`,
        );
        if (values.size > 0) names.push(name);
      }
      assert.deepEqual(sorted(lists.names(matchers, range)), names, matchers.join());
    }
  }
}

test('the lists of a head have what its series in the range have', () => {
  const module = loadTestModule('head');
  const head = Head.create(module, { bytesMax: 64 * mib });
  const refs = all.map(({ labels }, at) =>
    head.register(encodeLabels(labels), new Uint8Array(Uint32Array.of(0, 0, at, 0).buffer)),
  );
  const slots = [early, late].map((timeMs) => {
    const slot = head.openGeneration();
    const written = refs.filter((_, at) => all[at]?.timesMs.includes(timeMs));
    const batch = head.stage(written.length, written.length);
    batch.refs.set(written);
    batch.samplesEnd.set(written.map((_, row) => row + 1));
    batch.timestampsMs.fill(BigInt(timeMs));
    head.append(slot);
    return slot;
  });
  const index = new HeadIndex(HeadReader.attach(module, head.memory));
  checkLists({
    names: (matchers, range) => index.labelNames([matchers], { slots, ...range }),
    values: (name, matchers, range) => index.labelValues(name, [matchers], { slots, ...range }),
  });
  assert.deepEqual(index.labelValues('step', [], { slots: slots.slice(0, 1) }), ['load']);
  assert.deepEqual(index.labelValues('step', [], { slots: slots.slice(1) }), []);
});

test('those of a part too, and the usual ones read little of its index', () => {
  const caches = new PartCaches({ bytesMax: 64 * mib });
  const series = all.map(({ labels, timesMs }) => ({
    labels,
    samples: timesMs.map((ms): [number, bigint] => [ms, 0n]),
  }));
  const part = partOf(series, { startMs: 0, endMs: 2 * hourMs }, caches);
  assert.deepEqual(part.labelValues('job', [], recent), ['job-0', 'job-1', 'job-2']);
  assert.deepEqual(part.labelNames([], recent), ['__name__', 'job', 'pod', 'rare', 'team']);
  const usualBytes = caches.sizeBytes;
  checkLists({
    names: (matchers, range) => part.labelNames(matchers, range),
    values: (name, matchers, range) => part.labelValues(name, matchers, range),
  });
  assert.ok(usualBytes < caches.sizeBytes / 4, `${usualBytes} of ${caches.sizeBytes} bytes`);
  assert.deepEqual(part.labelValues('pod', [], recent, 2), ['pod-010', 'pod-011']);
});
