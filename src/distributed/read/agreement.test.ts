// Two nodes have a sample of each partition in every minute, except where the second one lacks it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { holdsPartition, minuteMs } from '../../base/index.ts';
import { Matcher } from '../../model/index.ts';
import { agree, type AskedDigests, bitmapOf } from './agreement.ts';
import { compareSlices, encodeSlices, slicesOf, type ToldDigests } from './slice-digests.ts';
import { decodeWanted, encodeWanted } from './wanted.ts';

const all = Array.from({ length: 256 }, (_, partition) => partition);
/** The steps are the minutes 5 to 64. They read 64 minutes, so a slice has four. */
const hour = { startMs: 5 * minuteMs, stepMs: minuteMs, stepsCount: 60, beforeMs: 5 * minuteMs - 1, afterMs: 0 };

type Lacks = (partition: number, minute: number, isFirstRound: boolean) => boolean;

function told(
  { fromMs, toMs, sliceMs, isFirstRound, partitions = bitmapOf(all) }: AskedDigests,
  lacks: Lacks,
): ToldDigests {
  const segments = [{ fromMs, toMs, partitions }];
  const slices = [...slicesOf(segments, sliceMs)];
  for (const slice of slices)
    for (let minute = Math.ceil(slice.fromMs / minuteMs); minute * minuteMs <= slice.toMs; minute++)
      for (const partition of all)
        if (holdsPartition(partitions, partition) && !lacks(partition, minute, isFirstRound))
          slice.add(partition, minute, -1);
  return { segments, frame: encodeSlices(slices) };
}

/** The number of comparisons, and then each run as "first minute-last minute: disputed partitions". */
async function runsOf(lacks: Lacks): Promise<(number | string)[]> {
  let comparisonsCount = 0;
  const agreement = await agree(hour, async (asked) => {
    comparisonsCount++;
    return { kind: 'done', value: [told(asked, () => false), told(asked, lacks)] };
  });
  assert.ok(agreement.kind === 'done');
  const runs: string[] = [];
  for (let minute = 5; minute <= 64;) {
    const { toMs, disputed } = agreement.value.firstRun({
      ...hour,
      startMs: minute * minuteMs,
      stepsCount: 65 - minute,
    });
    runs.push(`${minute}-${toMs / minuteMs}: ${disputed.length}`);
    minute = toMs / minuteMs + 1;
  }
  return [comparisonsCount, ...runs];
}

const cases: Readonly<Record<string, [Lacks, (number | string)[]]>> = {
  'equal copies need one comparison': [() => false, [1, '5-64: 0']],
  'a write that was on its way costs no samples': [
    (_, minute, isFirstRound) => minute === 64 && isFirstRound,
    [2, '5-64: 0'],
  ],
  'a node that lags affects only the last steps': [(_, minute) => minute === 64, [2, '5-60: 0', '61-64: 256']],
  'a gap affects the steps that look back at it': [
    (partition, minute) => minute === 22 && partition < 100,
    [2, '5-20: 0', '21-28: 100', '29-64: 0'],
  ],
  'gaps that are far apart have their own partitions': [
    (partition, minute) => minute === (partition < 56 ? 2 : 42),
    [2, '5-8: 56', '9-40: 0', '41-48: 200', '49-64: 0'],
  ],
  'gaps that are close share a run': [
    (partition, minute) => minute === (partition < 56 ? 22 : 34),
    [2, '5-20: 0', '21-40: 256', '41-64: 0'],
  ],
  'one partition is not worth further runs': [(partition, minute) => minute === 22 && partition === 9, [2, '5-64: 1']],
  'a node without any sample agrees with nobody': [() => true, [2, '5-64: 256']],
};

for (const [name, [lacks, expected]] of Object.entries(cases))
  test(name, async () => assert.deepEqual(await runsOf(lacks), expected));

test('the request and the answer keep their golden bytes', () => {
  const wanted = { kind: 'digests', request: { selectors: [[new Matcher('job', '=', 'a')]], sliceMs: 500 } } as const;
  const request = Buffer.from('\u0004[[[["job","=","a"]]],500]');
  assert.deepEqual(Buffer.from(encodeWanted(wanted)), request);
  assert.deepEqual(decodeWanted(request), wanted);
  const selectors = [[new Matcher('job', '=', 'a')], [new Matcher('team', '=', 'b')]];
  const ofSeveral = Buffer.from('\u0004[[[["job","=","a"]],[["team","=","b"]]],500]');
  assert.deepEqual(Buffer.from(encodeWanted({ kind: 'digests', request: { selectors, sliceMs: 500 } })), ofSeveral);
  assert.deepEqual(decodeWanted(ofSeveral), { kind: 'digests', request: { selectors, sliceMs: 500 } });
  const segments = [{ fromMs: 1, toMs: 1000, partitions: bitmapOf([258]) }];
  const slices = [...slicesOf(segments, 500)];
  slices[1]?.add(258, 7, -2);
  const frame = Buffer.from(['f401000000000000', '01000000', '0201', '07000000', 'feffffff'].join(''), 'hex');
  assert.deepEqual(Buffer.from(encodeSlices(slices)), frame);
  assert.deepEqual(
    compareSlices(
      [
        { segments, frame },
        { segments, frame: undefined },
      ],
      500,
    ).disputes,
    [{ fromMs: 1, toMs: 500, partitions: [258] }],
  );
  assert.throws(() => compareSlices([{ segments: [], frame }], 500), { code: 'ANSWER_CORRUPT' });
});
