// The owner's side of repair: compares its digests with those of the asking node, and accepts the samples that it sends. All
// answers are based on synced and merged samples. Windows that this node has removed by age are not compared.
//
// An answer lets the asking node clear its mark and drop its copy. If it counted samples that are not synced yet, a power failure here
// would then take a copy that the cluster counts on.
import type { Digest, WindowDigest } from '../../model/index.ts';
import { TimbalaError } from '../../base/index.ts';
import { allFingerprints, digestsMax, type NodeName, cellPartition, type Scope, type StoreId } from '../contracts.ts';
import { ownerToken } from '../decisions.ts';
import type { Asked } from '../exchange.ts';
import type { Mark } from '../marks/index.ts';
import type { Finding } from '../messages.ts';
import type { NodeState } from '../node-state.ts';
import { isDue } from './batch.ts';
import type { Leases } from './leases.ts';
import {
  type CheckBody,
  checkQuestion,
  type CompareBody,
  compareQuestion,
  compareSlicesQuestion,
  sliceMs,
  type CopyBody,
  copyQuestion,
  countCopy,
  type RepairCounters,
} from './questions.ts';
import type { RepairContext } from './session.ts';

const empty: Digest = { samplesCount: 0, sum: 0n };

interface Difference {
  readonly from: NodeName;
  readonly store: StoreId;
  readonly scope: Scope;
  readonly mark: Mark | undefined;
  readonly theirs: Digest;
  readonly ours: Digest;
}

export class RepairAnswerer {
  readonly #context: RepairContext;
  readonly #state: NodeState;
  readonly #counters: RepairCounters;
  readonly #leases: Leases;

  constructor(context: RepairContext, leases: Leases) {
    const { state, exchange, counters } = context;
    this.#context = context;
    this.#state = state;
    this.#counters = counters;
    this.#leases = leases;
    exchange.answer(checkQuestion, async (asked) => ({ body: { findings: await this.#check(asked) } }));
    exchange.answer(compareQuestion, async (asked) => ({ body: { differing: await this.#compare(asked) } }));
    exchange.answer(compareSlicesQuestion, async (asked) => ({
      body: { differing: await this.#compare(asked, sliceMs) },
    }));
    exchange.answer(copyQuestion, async (asked) => {
      await this.#take(asked);
      return { body: {} };
    });
  }

  #demandReady(): void {
    const { isReady, name } = this.#state;
    if (!isReady) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its WAL`);
  }

  /** Equality proves it in both directions: the asking node has everything that this one has. */
  async #check({ from, store, body }: Asked<CheckBody>): Promise<Finding[]> {
    this.#demandReady();
    const { windowStartMs, fromMs, toMs, digests } = body;
    if (digests.length > digestsMax) throw new TimbalaError('PEER_FAILED', `${digests.length} digests in one request`);
    const state = this.#state;
    // Past retention on this node, if not on the other one: no node guarantees these samples.
    if (windowStartMs !== undefined && !state.isCompared(windowStartMs)) return digests.map(() => 'equal');
    const { topology, dropsCount } = state;
    // A range with an end does not cover all that a mark covers.
    const isAll = windowStartMs !== undefined || toMs === undefined;
    const marks = digests.map(({ partition }) => (isAll ? state.marks.get({ partition, windowStartMs }) : undefined));
    const partitions = ascending(digests.map(({ partition }) => partition));
    const own = await (windowStartMs === undefined
      ? state.store.digestsOf(partitions, fromMs ?? Number.NEGATIVE_INFINITY, toMs ?? Number.POSITIVE_INFINITY)
      : this.#context.cellDigests.of(partitions, windowStartMs));
    const [startMs, endMs] = windowStartMs === undefined ? [fromMs, toMs] : [windowStartMs, windowStartMs + 1];
    const canRead = state.canRead(startMs, endMs);
    return digests.map((theirs, index) => {
      const ours = own[index] ?? empty;
      const { partition } = theirs;
      // The partition is being dropped, so its digest proves nothing. The other node asks again afterwards.
      if (!state.isKept(partition, dropsCount)) return 'leased';
      const mark = marks[index];
      const isEqual = state.decisions.confirms(theirs, ours);
      if (!isEqual && body.isAudit) {
        if (state.isOwner(partition) && !state.marks.isMarked(partition)) state.marks.markPartition(partition);
        return 'differs';
      }
      if (!isEqual) return this.#differs({ from, store, scope: { partition, windowStartMs }, mark, theirs, ours });
      // The other node must keep its mark, and so its copy, until this one can read its own again.
      if ((!canRead && ours.samplesCount > 0) || state.hasUnflushed(partition, startMs, endMs)) return 'leased';
      if (mark && state.topology === topology) this.#confirm({ partition, windowStartMs }, mark.version, from, store);
      // Also if the message that should end its lease was lost. After a range with an end, it goes on with other times.
      if (isAll) this.#leases.end(partition, from);
      return 'equal';
    });
  }

  #differs({ from, store, scope, mark, theirs, ours }: Difference): Finding {
    const { name, topology } = this.#state;
    const { partition } = scope;
    // "Soon" matters: a mark of an open window may wait for its end, and repair after a lost store would have to wait as long.
    const willSend =
      mark !== undefined &&
      topology.isOwner(from, partition) &&
      !mark.confirmed.includes(ownerToken(from, store)) &&
      isDue(this.#context, scope, mark);
    if (willSend && ours.samplesCount > theirs.samplesCount) return 'more';
    // Both nodes ask each other at this moment: one of them must go first.
    const goesFirst =
      ours.samplesCount === theirs.samplesCount && this.#leases.isAsking(from, partition) && name < from;
    const isFilled = this.#leases.waitsForPieces(name, scope);
    if (isFilled || goesFirst || this.#leases.holder(partition, from, topology.hash) !== undefined) {
      this.#counters.refusedLeased++;
      return 'leased';
    }
    this.#leases.grant(partition, from, topology.hash);
    return ours.samplesCount === 0 ? 'empty' : 'differs';
  }

  #confirm(scope: Scope, version: number, from: NodeName, store: StoreId): void {
    const { marks, topology } = this.#state;
    const requester = ownerToken(from, store);
    if (topology.ownerTokens(scope.partition).includes(requester)) marks.confirm(scope, version, requester);
  }

  async #compare({ from, body }: Asked<CompareBody>, slicedMs?: number): Promise<(number[] | undefined)[]> {
    this.#demandReady();
    const { asked } = body;
    if (asked.length > digestsMax) throw new TimbalaError('PEER_FAILED', `${asked.length} ranges in one request`);
    const { decisions, topology, dropsCount } = this.#state;
    if (!this.#state.canRead(body.fromMs, body.toMs)) return asked.map(() => undefined);
    const own = await this.#digests(body, slicedMs);
    return asked.map((theirs, index) => {
      const { partition } = theirs;
      // The partition is being dropped, so its digests prove nothing. The other node asks again afterwards.
      if (!this.#state.isKept(partition, dropsCount)) return undefined;
      if (this.#leases.holder(partition, from, topology.hash) !== undefined) {
        this.#counters.refusedLeased++;
        return undefined;
      }
      const windows = differingWindows(theirs.digests, own[index] ?? [], (a, b) => decisions.confirms(a, b))
        // The asking node may keep expired samples longer than this one.
        .filter((windowStartMs) => this.#state.isCompared(windowStartMs));
      if (windows.length > 0) this.#leases.grant(partition, from, topology.hash);
      return windows;
    });
  }

  /** This node's digests in the order of the request. Those of one range are computed together. */
  async #digests({ fromMs, toMs, asked }: CompareBody, slicedMs: number | undefined): Promise<WindowDigest[][]> {
    const startMs = fromMs ?? Number.NEGATIVE_INFINITY;
    const endMs = toMs ?? Number.POSITIVE_INFINITY;
    const digests: WindowDigest[][] = [];
    const byRange = Map.groupBy(asked.keys(), (index) => Object.values(asked[index]?.range ?? {}).join());
    for (const indexes of byRange.values()) {
      const { range = allFingerprints } = asked[indexes[0] ?? 0] ?? {};
      const partitions = ascending(indexes.map((index) => asked[index]?.partition ?? 0));
      const found = await this.#state.store.digests({ partitions, startMs, endMs, range, sliceMs: slicedMs });
      for (const [at, index] of indexes.entries()) digests[index] = found[at] ?? [];
    }
    return digests;
  }

  async #take({ from, body, samples }: Asked<CopyBody>): Promise<void> {
    const { state, pacer } = this.#context;
    this.#leases.heard(from);
    if (samples) {
      if (state.store.isBusy || pacer.areWritesSlowed)
        throw new TimbalaError('PEER_BUSY', `${state.name} is busy and accepts no copies now`);
      pacer.noteReceived(from, samples.bytes.length);
      const { dropsCount } = state;
      const cells = await state.store.append(samples, 'copied');
      state.noteCopied(cells);
      state.refuseUnkept(partitionsOf(cells), dropsCount);
      countCopy(this.#counters, body.reason, 'Received', samples);
    }
    for (const partition of body.ended) this.#leases.end(partition, from);
  }
}

function* partitionsOf(cells: Float64Array): Generator<number> {
  for (const cell of cells) yield cellPartition(cell);
}

/** Storage answers by position, and accepts partitions in ascending order only. */
function ascending(partitions: readonly number[]): Uint32Array {
  const isAscending = partitions.every((partition, index) => index === 0 || partition > (partitions[index - 1] ?? 0));
  if (!isAscending) throw new TimbalaError('PEER_FAILED', 'the partitions of a request are not in ascending order');
  return Uint32Array.from(partitions);
}

function differingWindows(
  theirs: readonly WindowDigest[],
  own: readonly WindowDigest[],
  confirms: (theirs: Digest, own: Digest) => boolean,
): number[] {
  const byWindow = new Map(own.map((digest) => [digest.windowStartMs, digest]));
  const windows = new Set([...theirs, ...own].map(({ windowStartMs }) => windowStartMs));
  const asked = new Map(theirs.map((digest) => [digest.windowStartMs, digest]));
  return [...windows].filter((window) => !confirms(asked.get(window) ?? empty, byWindow.get(window) ?? empty));
}
