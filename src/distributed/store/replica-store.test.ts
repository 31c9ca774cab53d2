// The replica store over fake actors: errors of the contract, combined drops, positions.
import type { Extent, SamplesPayload } from '../../model/index.ts';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { type ErrorCode, hasCode, secondMs, TimbalaError } from '../../base/index.ts';
import type { DecodedRequest } from '../../storage/index.ts';
import type { ReplicaPieceFiles } from './replica-pieces.ts';
import { type ReplicaCompactor, type ReplicaIngester, type ReplicaReader, ReplicaStore } from './replica-store.ts';

const extent: Extent = {
  partitions: Uint32Array.of(1),
  startMs: Number.NEGATIVE_INFINITY,
  endMs: Number.POSITIVE_INFINITY,
  range: { first: 0, last: 0xffff_ffff },
};
const payload: SamplesPayload = {
  dictionary: 1,
  samplesCount: 1,
  seriesRefs: Uint32Array.of(0),
  fingerprintSum: 0n,
  bytes: Uint8Array.of(1),
};

function storeOf(actors: { readonly ingester?: Partial<ReplicaIngester>; readonly reader?: Partial<ReplicaReader> }) {
  const clock = new SimClock(0);
  const store = new ReplicaStore({
    id: 's1',
    clock,
    ingester: (actors.ingester ?? {}) as ReplicaIngester,
    compactor: { attach: () => undefined } as Partial<ReplicaCompactor> as ReplicaCompactor,
    reader: (actors.reader ?? {}) as ReplicaReader,
    pieceFiles: {} as ReplicaPieceFiles,
    isBusy: () => false,
  });
  return { clock, store };
}

/** A reader that yields two payloads and then fails. */
function failing(code: ErrorCode) {
  const seen = { closedCount: 0 };
  const reader = {
    async *scan(): AsyncGenerator<SamplesPayload, void, undefined> {
      try {
        yield payload;
        yield payload;
        throw new TimbalaError(code, 'of the ingester');
      } finally {
        seen.closedCount++;
      }
    },
  };
  return { seen, reader };
}

test('an ingester that is too busy to encode a payload gives STORE_BUSY', async () => {
  for (const [code, told] of [
    ['LANE_BUSY', 'STORE_BUSY'],
    ['STORAGE_REPLAYING', 'STORE_BUSY'],
    ['PART_CORRUPT', 'PART_CORRUPT'],
  ] as const) {
    const { seen, reader } = failing(code);
    let count = 0;
    const scan = async (): Promise<void> => {
      for await (const each of storeOf({ reader }).store.scan(extent)) count += each.samplesCount;
    };
    await assert.rejects(scan(), (error) => hasCode(error, told));
    assert.deepEqual([count, seen.closedCount], [2, 1]);
  }
});

test('an abandoned scan is closed', async () => {
  const { seen, reader } = failing('LANE_BUSY');
  for await (const each of storeOf({ reader }).store.scan(extent)) {
    assert.equal(each, payload);
    break;
  }
  assert.equal(seen.closedCount, 1);
});

test('drops within a short time are combined, and fail together', async () => {
  const dropped: number[][] = [];
  let isFull = false;
  const ingester = {
    dropPartitions: async (partitions: Uint16Array): Promise<void> => {
      if (isFull) throw new TimbalaError('DISK_FULL', 'no space left');
      dropped.push([...partitions]);
    },
  };
  const { clock, store } = storeOf({ ingester });
  const both = Promise.all([store.dropPartition(9), store.dropPartition(3)]);
  assert.deepEqual(dropped, []);
  await clock.runUntil(both);
  assert.deepEqual(dropped, [[3, 9]]);
  isFull = true;
  const failed = Promise.allSettled([store.dropPartition(4), store.dropPartition(5)]);
  const outcomes = await clock.runUntil(failed);
  assert.ok(outcomes.every((outcome) => outcome.status === 'rejected' && hasCode(outcome.reason, 'STORE_FULL')));
  isFull = false;
  await clock.runUntil(store.dropPartition(4));
  assert.deepEqual(dropped, [[3, 9], [4]]);
});

test('the position never decreases, whatever the order of the answers to appends', async () => {
  const waiting: ((position: number) => void)[] = [];
  const ingester = {
    appendReceived: () =>
      new Promise<{ cells: Float64Array<ArrayBuffer>; position: number }>((resolve) =>
        waiting.push((position) => resolve({ cells: new Float64Array(0), position })),
      ),
  };
  const { store } = storeOf({ ingester });
  const samples = { ...payload, ownRefs: Uint32Array.of(0) };
  const first = store.append(samples, 'copied');
  const second = store.append(samples, 'written');
  waiting[1]?.(8);
  await second;
  assert.equal(store.position, 8);
  waiting[0]?.(7);
  await first;
  assert.equal(store.position, 8);
});

test('the release of a write reaches the ingester just before the next write, or by itself a little later', async () => {
  const calls: string[] = [];
  const ingester: Partial<ReplicaIngester> = {
    decode: ([writeId = 0]) => {
      calls.push(`decode ${writeId}`);
      return { writeId, groups: new Uint16Array(), rejections: [] } as Partial<DecodedRequest> as DecodedRequest;
    },
    release: (writeId) => void calls.push(`release ${writeId}`),
  };
  const { clock, store } = storeOf({ ingester });
  for (const writeId of [1, 2]) (await store.decode(Uint8Array.of(writeId))).release();
  assert.deepEqual(calls, ['decode 1', 'release 1', 'decode 2']);
  await clock.advance(secondMs);
  assert.deepEqual(calls.slice(3), ['release 2']);
});
