// Divides the memory limit of a node among its parts. Together they stay below the limit, so that neither the container
// nor the system kills the process. With plenty of memory, each part gets a size that suits everyone.
import { gib, mib, TimbalaError } from '../../base/index.ts';
import { laneBytesMax, laneBytesMin, lanesMax } from '../../storage/index.ts';
import { queriesActiveMax } from './bounds.ts';

/** Limits of a thread's JavaScript heap, in the form that worker threads take. */
export interface HeapLimits {
  readonly maxOldGenerationSizeMb: number;
  readonly maxYoungGenerationSizeMb: number;
}

export type HeapRole =
  | 'ingester'
  | 'front'
  | 'compactor'
  | 'lane'
  | 'writer'
  | 'replica'
  | 'pieces'
  | 'shares'
  | 'piece-helper'
  | 'gossip'
  | 'query'
  | 'otlp'
  | 'rules'
  | 'scrape'
  | 'forward'
  | 'config'
  | 'operator'
  | 'passwords';

/** Intermediate results and answers of queries, of rules, and of other members' reads. */
export interface QueryBudgetPlan {
  /** All of them together, with their garbage. */
  readonly bytesMax: number;
  /** What the other two uses must leave to each. */
  readonly reservedBytes: { readonly client: number; readonly rule: number; readonly read: number };
  /** What large queries of clients must leave to small ones. */
  readonly forSmallBytes: number;
  /** One query. It does not depend on the processors, so a node answers the same queries on every machine. */
  readonly queryBytesMax: number;
  /** One read of another member. */
  readonly answerBytesMax: number;
  /** All that one thread holds. Its heap must have room even if none of that is in buffers. */
  readonly threadBytesMax: number;
  /**
   * One query or read in a further worker. A larger one moves to the first worker or to the replica worker, because the C allocator
   * keeps freed buffers for the thread that has used them.
   */
  readonly shareBytesMax: number;
}

export interface MemoryPlan {
  /** Limit of the whole node. */
  readonly memoryBytes: number;
  /** Limit of one head. There are two, so that one can accept writes while the other is written to parts. */
  readonly headBytesMax: number;
  /** Lanes of a head that needs them, or of every head if the operator has set their number. */
  readonly lanesCount: number;
  readonly areLanesFixed: boolean;
  /** Threads that register and append for the lanes. With none, the ingester does it. */
  readonly laneThreadsCount: number;
  /** The same during the replay, which has all processors. The ingester works beside them. */
  readonly replayThreadsCount: number;
  /** Threads that decode writes while the ingester is busy. */
  readonly frontsCount: number;
  /** Cache of series by the hash of their labels, which speeds up the decoding of writes. The ingester has one, and so has each front. */
  readonly seriesCacheBytesMax: number;
  /** Largest request after decompression. The decoder keeps about four times the size of its largest request. */
  readonly requestBytesMax: number;
  /** WAL bytes that wait for the disk. Above this, the node refuses writes for the moment. */
  readonly pendingBytesMax: number;
  /** Threads that write parts for the compactor, at most. With none, it writes them itself. */
  readonly writersCount: number;
  /** Index of one part while it is written, in each thread that writes. If the index is full, another part begins. */
  readonly partIndexBytesMax: number;
  /** Decoded blocks of the parts that one thread is merging. */
  readonly mergeCacheBytesMax: number;
  /** The same two for pieces of filling, and again for backups. Those that fill this one have a cache of this size, too. */
  readonly pieceIndexBytesMax: number;
  readonly pieceCacheBytesMax: number;
  /** Further threads that check and copy parts for each of these two, at most. Each has such a cache, and they share that index. */
  readonly pieceHelpersCount: number;
  readonly queryWorkersMax: number;
  /** Queries that are evaluated at the same time. Others wait. */
  readonly queriesActiveMax: number;
  /** Cache of one query worker: decoded blocks of parts, and data about series. */
  readonly queryCacheBytesMax: number;
  /** The sums in the kernel of one query worker, and of the replica worker. Their memory stays with the worker. A larger sum is slower. */
  readonly querySumsBytesMax: number;
  readonly queryBudget: QueryBudgetPlan;
  /** Definitions, results and alerts of all rules. It is a part of the heap of their worker. */
  readonly rulesBytesMax: number;
  /** Answers of targets, their layouts, and samples that wait for storage. 0 if the node does not scrape. */
  readonly scrapeBytesMax: number;
  /** Discovered objects and targets. It is a part of the heap of the scrape worker. */
  readonly discoveryBytesMax: number;
  /** Forwarding: the caches and rounds of its worker, and the node's own and the pushed batches that wait for that worker. */
  readonly forwardBytesMax: number;
  readonly forwardWaitingBytesMax: number;
  readonly forwardPushedBytesMax: number;
  /** Writes that other members have missed. 0 on a single node. */
  readonly debtBytesMax: number;
  readonly heaps: Readonly<Record<HeapRole, HeapLimits>>;
}

/** The node refuses to start with less: its threads need half of this when idle. */
export const memoryBytesMin = 384 * mib;

/** Memory of a node without data: code and heaps of its threads, buffers, and garbage that has not been collected yet. */
const threadsBytes = 176 * mib;
/** A helper process that moves objects. A container counts it with the node, which may have one for backups and one for old samples. */
export const helperBytes = 40 * mib;
const fixedBytes = threadsBytes + 2 * helperBytes;
/** Additional memory of a cluster member: two more threads, and buffers for other nodes. */
const clusterBytes = 160 * mib;
/** The node needs at least this much for data, however low the limit is. */
const spareBytesMin = 96 * mib;

/** A node that scrapes sets this fraction aside first, and the memory of one more thread. */
const scrapeFraction = 0.2;
const scrapeWorkerBytes = 32 * mib;

/** Shares of the remaining memory. They add up to less than 1, which covers estimates that are too low. */
const shares = {
  head: 0.16,
  seriesCache: 0.03,
  pending: 0.04,
  request: 0.06,
  partIndex: 0.12,
  mergeCache: 0.03,
  pieceIndex: 0.03,
  pieceCache: 0.01,
  pieceHelpers: 0.025,
  queries: 0.3,
  forward: 0.05,
  forwardWaiting: 0.005,
  forwardPushed: 0.02,
  debts: 0.03,
};

/** Above this, most other parts have their full size, and memory is there for series. */
const largeBytes = 16 * gib;
const largeFractions = { head: 0.3, queries: 0.2, pieceHelpers: 0.005 };

/** The rest is for code, for a result that has just arrived, and for a report. */
const rulesFractionOfHeap = 0.75;
/** The rest is for code, for a list that is being parsed, and for the series of a target that get stale markers. */
const discoveryFractionOfHeap = 0.6;

const processorsPerLaneThread = 4;

function planLanes(
  headBytes: number,
  processorsCount: number,
  given: number | undefined,
): Pick<MemoryPlan, 'headBytesMax' | 'lanesCount' | 'areLanesFixed' | 'laneThreadsCount' | 'replayThreadsCount'> {
  const threadsCount = Math.floor(processorsCount / processorsPerLaneThread);
  // Each lane has tables of its own, so a small head has few.
  const wanted = Math.max(headBytes / laneBytesMax, Math.min(threadsCount, headBytes / (256 * mib)), 1);
  const lanesCount = given ?? Math.min(lanesMax, 2 ** Math.ceil(Math.log2(wanted)));
  if (lanesCount > 1 && headBytes < lanesCount * laneBytesMin) {
    const fitting = 2 ** Math.max(0, Math.floor(Math.log2(headBytes / laneBytesMin)));
    throw new TimbalaError(
      'OPTION_INVALID',
      `--lanes=${lanesCount}: this node has memory for ${fitting} head shards; set fewer, or raise --memory`,
    );
  }
  const laneThreadsCount = Math.min(threadsCount, lanesCount);
  return {
    headBytesMax: Math.floor(Math.min(headBytes, lanesCount * laneBytesMax)),
    lanesCount,
    areLanesFixed: given !== undefined,
    // A single thread would only make the ingester wait.
    laneThreadsCount: laneThreadsCount > 1 ? laneThreadsCount : 0,
    replayThreadsCount: lanesCount > 1 ? Math.min(processorsCount - 1, lanesCount) : 0,
  };
}

/** Addresses that the wire kernel reserves for the worst request. Few of them are ever touched. */
const decoderBytesPerRequestByte = 14;

/** Approximate memory of a query over ten thousand series. */
const usualQueryBytes = 48 * mib;
const queryWorkersMax = 16;
/** If there is less than this for each worker, one worker is enough: each uses 25 MiB when idle. */
const queryWorkerBytesMin = 96 * mib;

/** The rest of the memory for queries is for the caches and the sums of their workers. */
const budgetFractionOfQueries = 0.7;
/** The fraction of that rest. */
const sumsFraction = 0.1;
/** Enough for a thousand groups at a thousand steps. */
const sumsBytesMax = 17 * mib;
/** Up to this size, the budget does not pay for the caches. A small node could otherwise not spare the reserves. */
const smallBudgetBytes = 192 * mib;
const budgetFractions = { query: 0.7, rules: 0.1, reads: 0.1, small: 0.05 };
/** The part of `clusterBytes` that adds to the reserve for other members' reads. */
const clusterReadsBytes = 32 * mib;
/** The rest of a heap is for code, for caches, and for what a query does not count. */
const heapFractions = { query: 0.6, thread: 0.75 };
/**
 * The limit of a query worker's heap is so much higher than the heap that is planned for. V8 ends a thread at its limit, with all its
 * queries, and the budget counts only estimates. The room costs memory only if these are too low.
 */
const queryHeapMargin = 1.5;

function planQueries(
  queriesBytes: number,
  heapBytes: number,
  processorsCount: number,
  isClustered: boolean,
): Pick<
  MemoryPlan,
  'queryWorkersMax' | 'queriesActiveMax' | 'queryCacheBytesMax' | 'querySumsBytesMax' | 'queryBudget'
> {
  // At least two if there is memory for them, so that one heavy query does not delay all others. Main, ingester and
  // compactor need processors, too.
  const wantedWorkers = Math.max(2, Math.min(queryWorkersMax, processorsCount - 2));
  const workersMax = Math.max(1, Math.min(wantedWorkers, Math.floor(queriesBytes / queryWorkerBytesMin)));
  const usualCount = Math.floor((budgetFractionOfQueries * queriesBytes) / usualQueryBytes);
  const budgetBytes = Math.max(budgetFractionOfQueries * queriesBytes, Math.min(queriesBytes, smallBudgetBytes));
  const part = (share: number): number => Math.floor(share * budgetBytes);
  const oneBytesMax = Math.floor(heapFractions.query * heapBytes);
  const ofWorkersBytes = (1 - budgetFractionOfQueries) * queriesBytes;
  // The replica worker adds up fragments.
  const summingCount = workersMax + Number(isClustered);
  return {
    queryWorkersMax: workersMax,
    queriesActiveMax: Math.max(workersMax, Math.min(queriesActiveMax, usualCount)),
    // The data about series take about half as much again as the blocks of parts.
    queryCacheBytesMax: Math.floor(Math.min(256 * mib, ((1 - sumsFraction) * ofWorkersBytes) / workersMax / 1.5)),
    querySumsBytesMax: Math.floor(Math.min(sumsBytesMax, (sumsFraction * ofWorkersBytes) / summingCount)),
    queryBudget: {
      bytesMax: part(1) + (isClustered ? clusterReadsBytes : 0),
      reservedBytes: {
        client: part(budgetFractions.small),
        rule: part(budgetFractions.rules),
        read: isClustered ? part(budgetFractions.reads) + clusterReadsBytes : 0,
      },
      forSmallBytes: part(budgetFractions.small),
      queryBytesMax: Math.min(oneBytesMax, part(budgetFractions.query)),
      answerBytesMax: Math.min(oneBytesMax, part(budgetFractions.query) + clusterReadsBytes),
      threadBytesMax: heapFractions.thread * heapBytes,
      shareBytesMax: part(1 / workersMax),
    },
  };
}

/** The other processors are for writes and queries. */
const processorsPerWriter = 3;
/** Memory of a writer's thread without a job, and the least that makes it worth starting: enough for the index of a million series. */
const writerIdleBytes = 32 * mib;
const writerBytesMin = 96 * mib;

function planWriters(
  spareBytes: number,
  processorsCount: number,
  lanesCount: number,
): Pick<MemoryPlan, 'writersCount' | 'partIndexBytesMax' | 'mergeCacheBytesMax'> {
  const indexesBytes = shares.partIndex * spareBytes;
  const writersCount = Math.floor(Math.min(processorsCount / processorsPerWriter, indexesBytes / writerBytesMin));
  // A single writer only flushes, while the compactor merges.
  const threadsCount = writersCount <= 1 ? writersCount + 1 : writersCount;
  return {
    writersCount,
    partIndexBytesMax: Math.floor(Math.min(2 * gib, (indexesBytes - writersCount * writerIdleBytes) / threadsCount)),
    // A merge reads a part for each lane of each generation.
    mergeCacheBytesMax: Math.floor(
      Math.min(Math.max(32, 8 * lanesCount) * mib, (shares.mergeCache * spareBytes) / threadsCount),
    ),
  };
}

function planPieces(
  spareBytes: number,
  helpersBytes: number,
  processorsCount: number,
): Pick<MemoryPlan, 'pieceIndexBytesMax' | 'pieceCacheBytesMax' | 'pieceHelpersCount'> {
  const pieceCacheBytesMax = Math.floor(Math.min(32 * mib, shares.pieceCache * spareBytes));
  const affordedCount = Math.floor(helpersBytes / (writerIdleBytes + pieceCacheBytesMax));
  return {
    pieceIndexBytesMax: Math.floor(Math.min(2 * gib, shares.pieceIndex * spareBytes)),
    pieceCacheBytesMax,
    // Helpers have the lowest priority, so they may take every processor that is idle.
    pieceHelpersCount: Math.min(processorsCount - 1, affordedCount),
  };
}

/** Decoding takes about twice as long as the rest of the ingester's work. More fronts would only cost memory. */
const frontsCountMax = 3;
const processorsPerFront = 4;
/** A front keeps about four times its largest request. That must be a small part of the memory. */
const spareBytesPerFront = 1.5 * gib;

function planFronts(
  spareBytes: number,
  processorsCount: number,
): Pick<MemoryPlan, 'frontsCount' | 'seriesCacheBytesMax'> {
  const count = Math.floor(
    Math.min(frontsCountMax, processorsCount / processorsPerFront, spareBytes / spareBytesPerFront),
  );
  // A single front would only take the ingester's place as the busiest thread.
  const frontsCount = count < 2 ? 0 : count;
  const share = frontsCount === 0 ? shares.seriesCache : (2 * shares.seriesCache) / (frontsCount + 1);
  return { frontsCount, seriesCacheBytesMax: Math.floor(Math.min(2 * gib, share * spareBytes)) };
}

/** `processorsCount`: number of threads that can run at the same time. Throws OPTION_INVALID if `lanesCount` is too high. */
export function planMemory(
  memoryBytes: number,
  processorsCount: number,
  isClustered = false,
  lanesCount?: number,
  isScraping = false,
): MemoryPlan {
  const dataBytes = Math.max(spareBytesMin, memoryBytes - fixedBytes - (isClustered ? clusterBytes : 0));
  const scrapeBytesMax = isScraping ? Math.floor(Math.min(8 * gib, scrapeFraction * dataBytes)) : 0;
  const spareBytes = Math.max(spareBytesMin, dataBytes - scrapeBytesMax - (isScraping ? scrapeWorkerBytes : 0));
  const part = (share: number, bytesMax: number): number => Math.floor(Math.min(bytesMax, share * spareBytes));
  const aboveBytes = Math.max(0, spareBytes - largeBytes);
  const growing = (name: keyof typeof largeFractions): number =>
    shares[name] * (spareBytes - aboveBytes) + largeFractions[name] * aboveBytes;
  const lanes = planLanes(growing('head'), processorsCount, lanesCount);
  // V8 counts a thread's buffers and unshared kernels too, touched or not. Above twice the limit, it collects garbage without a pause.
  const heap = (old: number, young: number, outsideBytes = 0): HeapLimits => ({
    maxOldGenerationSizeMb: Math.floor(Math.max(128, Math.min(old, memoryBytes / mib / 4)) + outsideBytes / 2 / mib),
    maxYoungGenerationSizeMb: young,
  });
  const fronts = planFronts(spareBytes, processorsCount);
  const writers = planWriters(spareBytes, processorsCount, lanes.lanesCount);
  const requestBytesMax = part(shares.request, 32 * mib);
  const decoderBytes = decoderBytesPerRequestByte * requestBytesMax + fronts.seriesCacheBytesMax;
  const pieces = planPieces(spareBytes, growing('pieceHelpers'), processorsCount);
  const ofPieces = heap(1024, 6, pieces.pieceIndexBytesMax);
  // A larger heap would let a query make more groups than a Map can hold.
  const queryHeapMb = heap(8192, 24).maxOldGenerationSizeMb;
  const query = { maxOldGenerationSizeMb: Math.floor(queryHeapMargin * queryHeapMb), maxYoungGenerationSizeMb: 24 };
  const rules = heap(2048, 8);
  const scrape = heap(4096, 8, scrapeBytesMax);
  return {
    memoryBytes,
    ...lanes,
    ...fronts,
    requestBytesMax,
    pendingBytesMax: part(shares.pending, 64 * mib),
    ...writers,
    ...pieces,
    ...planQueries(growing('queries'), queryHeapMb * mib, processorsCount, isClustered),
    rulesBytesMax: rulesFractionOfHeap * rules.maxOldGenerationSizeMb * mib,
    scrapeBytesMax,
    discoveryBytesMax: discoveryFractionOfHeap * scrape.maxOldGenerationSizeMb * mib,
    forwardBytesMax: part(shares.forward, 2 * gib),
    forwardPushedBytesMax: part(shares.forwardPushed, 256 * mib),
    forwardWaitingBytesMax: part(shares.forwardWaiting, 256 * mib),
    debtBytesMax: isClustered ? part(shares.debts, 4 * gib) : 0,
    heaps: {
      ingester: heap(512, 6, decoderBytes),
      front: heap(128, 6, decoderBytes),
      compactor: heap(1024, 6, writers.partIndexBytesMax),
      lane: heap(64, 1),
      writer: heap(1024, 6, writers.partIndexBytesMax),
      replica: { ...query, maxYoungGenerationSizeMb: 16 },
      pieces: ofPieces,
      shares: ofPieces,
      'piece-helper': ofPieces,
      gossip: heap(256, 4),
      query,
      otlp: heap(512, 16),
      rules,
      scrape,
      forward: heap(4096, 6),
      config: heap(2048, 8),
      operator: heap(2048, 4),
      passwords: heap(128, 4),
    },
  };
}
