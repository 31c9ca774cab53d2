import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../../base/index.ts';
import { openPorts } from '../http/open-ports.ts';
import { eventProblems, type ProblemSources, problemsOf } from './problems.ts';
import type { ShownUnreadable, StorageStatusPage } from '../../api/index.ts';

const storage = {
  nowMs: 0,
  disk: { freeBytes: 1, isFull: false },
  parts: { unreadable: [] },
  retention: { sizeExcess: null },
  head: { isReplaying: false },
  forecast: { outcome: 'lasts' },
} as unknown as StorageStatusPage;

const well: ProblemSources = {
  isReady: true,
  nowMs: 0,
  bugs: { count: 0, lastMs: 0 },
  storage,
  generationsCount: 2,
  pairLabels: { found: ['replica'], given: ['replica'] },
  replay: undefined,
  queryWorkersDiedCount: 0,
  residentBytes: 10,
  memoryBytes: 20,
  openPorts: [],
  file: { placeOf: (keys) => `node.yml at ${keys.join('.')}` },
};

const damaged = { damage: [{ kind: 'torn-tail' }, { kind: 'corrupt' }] } as unknown as ProblemSources['replay'];
const growth = { fromMs: 0, toMs: 0, bytes: 1 };
const fullIn = (days: number): StorageStatusPage => ({
  ...storage,
  forecast: { outcome: 'full', atMs: days * dayMs, growth },
});

function unreadable(...causes: ShownUnreadable['cause'][]): Partial<ProblemSources> {
  const parts = causes.map((cause, id) => ({ id, cause, reason: '', minTimeMs: 0, maxTimeMs: dayMs, samplesCount: 1 }));
  return { storage: { ...storage, parts: { ...storage.parts, unreadable: parts } } };
}

function aboveSize(restEndMs: number | null, isHandingOver = false): Partial<ProblemSources> {
  const sizeExcess = { sizeBytes: 1, beforeMs: dayMs, restEndMs, isHandingOver };
  return { storage: { ...storage, retention: { ...storage.retention, sizeExcess } } };
}

test('a healthy node has no problems, and each problem has a remedy', () => {
  assert.deepEqual(problemsOf(well), []);
  assert.deepEqual(problemsOf({ ...well, storage: fullIn(30) }), []);
  assert.deepEqual(problemsOf({ ...well, isReady: false, memberState: 'leaving' }), []);
  const cases: [Partial<ProblemSources>, what: RegExp, remedy: RegExp][] = [
    [
      { isReady: false, storage: { ...storage, head: { ...storage.head, isReplaying: true } } },
      /replaying the WAL/,
      /Wait/,
    ],
    [{ isReady: false }, /not an active member/, /Cluster page/],
    [{ storage: undefined }, /storage .* does not respond/, /log/],
    [{ storage: { ...storage, disk: { freeBytes: 0, isFull: true } } }, /disk is full/, /--retention/],
    [{ storage: fullIn(3) }, /full in 3 days/, /larger/],
    [
      unreadable('damaged', 'damaged'),
      /damaged 2 data files with samples from 1970-01-01T00:00Z to 1970-01-02/,
      /part-damaged/,
    ],
    [
      unreadable('missing', 'wrong'),
      /lost or changed the values of 2 data files/,
      /node.yml at timbala.bucket.*timbala restore/,
    ],
    [unreadable('away'), /can't be listed, so backups do without 1 data file /, /cause/],
    [aboveSize(2 * dayMs), /will delete the samples before 1970-01-02T00:00Z at 1970-01-03T00:00Z/, /larger size/],
    [{ ...aboveSize(2 * dayMs, true), memberState: 'active' }, /00:00Z a day after the hand-over/, /add a node/],
    [{ isReady: false, memberState: 'leaving', hindrance: 'its disk fails' }, /not ready: its disk/, /Cluster page/],
    [aboveSize(null), /wait for the bucket/, /larger size/],
    [{ replay: damaged }, /damaged in 1 place /, /log-damaged/],
    [{ repairFailures: [{ owner: 'b', reason: 'DISK_IO' }] }, /^Repair with b keeps failing.*: DISK_IO/, /and of b\./],
    [{ repairFailures: [{ owner: undefined, reason: 'DISK_IO' }] }, /^Repair keeps failing/, /of this node\./],
    [{ generationsCount: 4 }, /not being flushed to data files/, /flush-failed/],
    [
      { pairLabels: { found: ['replica'], given: ['server'] } },
      /only in the label replica/,
      /--replica-labels=server,replica\./,
    ],
    [{ residentBytes: 21 }, /more memory than its limit/, /--memory/],
    [{ queryWorkersDiedCount: 1 }, /once since the start/, /query-worker-died/],
    [
      { openPorts: openPorts({ cluster: undefined }, { host: '::', port: 1 }, false) },
      /^There is no authentication/,
      /^Start the node with --key-file/,
    ],
  ];
  for (const [change, what, remedy] of cases) {
    const problems = problemsOf({ ...well, ...change });
    assert.equal(problems.length, 1, String(what));
    assert.match(problems[0]?.what ?? '', what);
    assert.match(problems[0]?.remedy ?? '', remedy);
  }
});

test('an event of the cluster is one problem, unless it only tells of work', () => {
  const down = { level: 'error', what: 'c does not respond.', remedy: 'Start it.' } as const;
  assert.deepEqual(eventProblems([{ level: 'info', what: 'Nodes compare their copies.' }, down, down]), [down]);
});

test('errors come before warnings', () => {
  const problems = problemsOf({ ...well, residentBytes: 21, storage: undefined, generationsCount: 4 });
  assert.deepEqual(
    problems.map(({ level }) => level),
    ['error', 'warning'],
  );
});
