// A check that several threads share must find what one thread finds.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { bitsOf, kernel, sourceOf, testOptions } from '../../../test/fixtures/storage/parts.ts';
import { dayMs, minuteMs, runWithoutPause, uncounted } from '../../base/index.ts';
import { Labels, rollupAt } from '../../model/index.ts';
import { openPart, type Part, PartCaches, PartWriter } from './index.ts';
import { checkSamples, checkSeries, type SeriesFindings, WrongSamples } from './part-check.ts';

const seriesCount = 6;
const disk = new SimDisk();
const written = Array.from({ length: seriesCount }, (_, series) => ({
  labels: Labels.of({ __name__: `load_${series}` }),
  samples: Array.from({ length: 600 }, (__, i) => [series + i * minuteMs, bitsOf(i * series)] as const),
}));
const place = { ...testOptions, level: 1, startMs: 0, endMs: dayMs };
runWithoutPause(new PartWriter(disk, 'part', place, kernel).writeAll(sourceOf(written)));

/** Each makes a part read one series wrongly. */
const faults: Readonly<Record<string, (part: Part, victim: number) => void>> = {
  none: () => {},
  'a wrong value'(part, victim) {
    const readAll = part.readAll.bind(part);
    part.readAll = (position, into) => {
      readAll(position, into);
      if (position === victim) into.values[70] = -1;
    };
  },
  'a page that is unreadable'(part, victim) {
    const readAll = part.readAll.bind(part);
    part.readAll = (position, into) => {
      if (position === victim) throw part.corrupt('a page');
      readAll(position, into);
    };
  },
  'a wrong rollup'(part, victim) {
    const readRollups = part.readRollups.bind(part);
    part.readRollups = (position, range, field, into) => {
      readRollups(position, range, field, into);
      if (position === victim) into.numbers[rollupAt.last] = -1;
    };
  },
};

const findingsOf = (part: Part, from: number, to: number): SeriesFindings =>
  structuredClone(runWithoutPause(uncounted(checkSeries(part, from, to))));

function verdictOn(part: Part, findings: readonly SeriesFindings[] = []): unknown {
  try {
    return runWithoutPause(uncounted(checkSamples(part, findings)));
  } catch (error) {
    if (!(error instanceof WrongSamples)) throw error;
    return [error.message, error.partitions];
  }
}

const open = (): Part => openPart(disk, 'part', kernel, new PartCaches());

for (const [name, plant] of Object.entries(faults)) {
  test(`a divided check has the verdict of a whole one, with this fault in any series: ${name}`, () => {
    for (let victim = 0; victim < seriesCount; victim++) {
      const faulty = open();
      const sound = open();
      plant(faulty, victim);
      const findings = [findingsOf(faulty, 0, 1), findingsOf(faulty, 1, 4), findingsOf(faulty, 4, seriesCount)];
      assert.deepEqual(verdictOn(sound, findings), verdictOn(faulty));
      if (name !== 'none') assert.notDeepEqual(verdictOn(faulty), verdictOn(sound));
    }
  });
}

test('a check reads the series that its findings lack at the end, and accepts no gap', () => {
  const faulty = open();
  const sound = open();
  faults['a wrong value']?.(faulty, seriesCount - 1);
  assert.deepEqual(verdictOn(faulty, [findingsOf(sound, 0, 2)]), verdictOn(faulty));
  assert.throws(() => verdictOn(sound, [findingsOf(sound, 0, 2), findingsOf(sound, 3, 6)]), /leaves no series out/);
});
