// Queries that are planned like aggregations, which take each partition from one node. The model's nodes answer with samples in the place
// of sums, so that the checker can see if one is missing, or would count twice.
import {
  holdsPartition,
  hourMs,
  minuteMs,
  present,
  reportIfBug,
  TimbalaError,
  windowMs,
} from '../../src/base/index.ts';
import {
  type AskedRead,
  type ClusterNode,
  PinnedSurvey,
  type PlanInput,
  PushDownPlans,
  type ReadSelection,
  type Vouched,
} from '../../src/cluster/index.ts';
import {
  agree,
  type AskedDigests,
  bitmapOf,
  encodeSlices,
  slicesOf,
  type ToldDigests,
} from '../../src/distributed/read/index.ts';
import type { ReadSegment, Tried } from '../../src/model/index.ts';
import type { StepReach } from '../../src/promql/index.ts';
import type { SimWorld } from '../world.ts';
import type { Checker } from './checker.ts';
import { type DataSize, decodeSamples, hashOf, keyOf, partitionOf, type Sample } from './data.ts';
import type { HorizonChecker } from './horizon-checker.ts';

export interface AggregationBugs {
  /** Changes the marks from which reads of single owners are planned. */
  readonly heard?: (heard: PlanInput['heard']) => PlanInput['heard'];
  /** Changes the answers of a comparison. */
  readonly told?: (told: ToldDigests[], asked: AskedDigests) => ToldDigests[];
  readonly comparesOnlyOwners?: boolean;
  readonly digestsOnlyTimes?: boolean;
  /** A dispute affects only the steps whose own time lies in it. */
  readonly ignoresReach?: boolean;
  readonly aggregatesDisputed?: boolean;
}

interface AskedCluster {
  readonly world: SimWorld;
  readonly checker: Checker;
  readonly horizons: HorizonChecker;
  readonly plant: { readonly size?: DataSize; readonly aggregation?: AggregationBugs };
}

interface NodeAnswer {
  readonly from: string;
  readonly segments: readonly ReadSegment[];
  readonly samples: Sample[];
}

type Range = Omit<ReadSelection, 'wanted'>;

function stop(): never {
  throw new TimbalaError('QUERY_CANCELLED', 'the push-down was declined');
}

const valueOf = <Value>(tried: Tried<Value>): Value => (tried.kind === 'done' ? tried.value : stop());

/** One query. It ends without a verdict if it fails or gets a warning. */
export class SimAggregation {
  readonly #cluster: AskedCluster;
  readonly #node: ClusterNode;
  readonly #bugs: AggregationBugs;
  readonly #askedMs: number;
  readonly #retentionVersion: ClusterNode['state']['clusterState']['selectorRetention']['version'];
  readonly #range: Range;
  readonly #pin = new PinnedSurvey();
  readonly #isLarge: boolean;
  #vouched: Vouched | undefined;
  #isWarned = false;

  /** It reads from four windows before `startMs` to an hour after it. If it is large, an agreement asks for vouchers. */
  constructor(cluster: AskedCluster, node: ClusterNode, startMs: number, isLarge: boolean) {
    this.#isLarge = isLarge;
    this.#cluster = cluster;
    this.#node = node;
    this.#bugs = cluster.plant.aggregation ?? {};
    this.#askedMs = cluster.world.nowMs;
    this.#retentionVersion = node.state.clusterState.selectorRetention.version;
    this.#range = { fromMs: startMs - 4 * windowMs, toMs: startMs + hourMs };
  }

  /** The steps that single owners serve by their marks. */
  async byMarks(): Promise<void> {
    let range = this.#range;
    const plan: AskedRead['plan'] = (input) => {
      const heard = this.#bugs.heard?.(input.heard) ?? input.heard;
      // A real push-down is not tried in a cluster of three, or for the current window. The model checks the plan for these too.
      const planned = new PushDownPlans().planByMarks(
        { ...input, heard },
        selectionOf(this.#range),
        this.#reach(minuteMs, 0),
      );
      range = planned?.selection ?? range;
      return planned ?? stop();
    };
    await this.#answers(range, { kind: 'samples' }, plan).then((answers) => this.#check(range, answers), reportIfBug);
  }

  /** All steps, after an agreement. `between` runs when the digests are compared. */
  byAgreement(between?: () => Promise<unknown>): Promise<void> {
    return this.#byAgreement(between).catch(reportIfBug);
  }

  async #byAgreement(between: (() => Promise<unknown>) | undefined): Promise<void> {
    const { ignoresReach, aggregatesDisputed } = this.#bugs;
    let reach = this.#reach(hourMs, hourMs);
    const agreement = valueOf(
      await agree(reach, async (asked) => ({ kind: 'done', value: await this.#digests(asked) })),
    );
    await between?.();
    while (reach.stepsCount > 0) {
      const { toMs, disputed } = agreement.firstRun(ignoresReach ? { ...reach, beforeMs: 0 } : reach);
      const range = { fromMs: reach.startMs - reach.beforeMs, toMs };
      const partitions = bitmapOf(disputed);
      const agreed = aggregatesDisputed || disputed.length === 0 ? undefined : partitions.map((bits) => ~bits);
      const answers = await this.#answers(range, { kind: 'aggregate', pin: this.#pin, partitions: agreed });
      const united = disputed.length > 0 ? await this.#answers(range, { kind: 'samples', partitions }) : [];
      this.#check(range, [
        ...answers,
        { from: 'samples', segments: [], samples: united.flatMap(({ samples }) => samples) },
      ]);
      this.#cluster.checker.readsAgreedChecked += Number(!this.#isWarned);
      const stepsCount = reach.stepsCount - (toMs - reach.startMs) / reach.stepMs - 1;
      reach = { ...reach, startMs: toMs + reach.stepMs, stepsCount };
    }
  }

  #reach(stepMs: number, beforeMs: number): StepReach {
    const startMs = this.#range.fromMs + beforeMs;
    return { startMs, stepMs, stepsCount: (this.#range.toMs - startMs) / stepMs + 1, beforeMs, afterMs: 0 };
  }

  async #digests(asked: AskedDigests): Promise<ToldDigests[]> {
    const { isFirstRound, partitions, sliceMs } = asked;
    const asksVouchers = isFirstRound && this.#isLarge;
    const told = (
      await this.#answers(asked, { kind: 'compare', isFirstRound, asksVouchers, partitions, pin: this.#pin })
    ).map(({ from, segments: all, samples }) => {
      const segments = this.#bugs.comparesOnlyOwners ? all.map((segment) => this.#ownedOf(from, segment)) : all;
      const slices = [...slicesOf(segments, sliceMs)];
      for (const sample of merged(samples)) {
        const { series, timestampMs } = sample;
        const partition = partitionOf(series, this.#cluster.plant.size?.partitionsCount);
        const hash = this.#bugs.digestsOnlyTimes ? BigInt(timestampMs) : hashOf(sample);
        slices
          .find(
            (slice) =>
              slice.fromMs <= timestampMs && timestampMs <= slice.toMs && holdsPartition(slice.partitions, partition),
          )
          ?.add(partition, Number(BigInt.asIntN(32, hash)), Number(BigInt.asIntN(32, hash >> 64n)));
      }
      return { segments, frame: encodeSlices(slices) };
    });
    return this.#bugs.told?.(told, asked) ?? told;
  }

  #ownedOf(name: string, segment: ReadSegment): ReadSegment {
    const { partitions } = segment;
    const owned = Array.from({ length: 8 * partitions.length }, (_, partition) => partition).filter(
      (partition) =>
        holdsPartition(partitions, partition) && this.#node.state.topology.owners(partition).includes(name),
    );
    return { ...segment, partitions: bitmapOf(owned).slice(0, partitions.length) };
  }

  async #answers(range: Range, request: AskedRead['request'], plan?: AskedRead['plan']): Promise<NodeAnswer[]> {
    const { name, store } = this.#node.state;
    const stream = this.#node.reader.open({ selection: selectionOf(range), request, plan }, minuteMs);
    let answers: NodeAnswer[] = [];
    const add = (from: string, frame: Uint8Array): unknown =>
      present(
        answers.find((answer) => answer.from === from),
        'a source',
      ).samples.push(...decodeSamples(frame));
    try {
      let event = await stream.next();
      for (; event.kind === 'plan' || event.kind === 'frame'; event = await stream.next()) {
        if (event.kind === 'frame') {
          add(event.from, event.frame);
          continue;
        }
        const { others, compared } = event;
        answers = [name, ...others].map((from) => ({ from, segments: compared?.get(from) ?? [], samples: [] }));
        if (event.own.length > 0) for await (const frame of store.read(event.selection, event.own)) add(name, frame);
      }
      if (event.kind === 'declined') stop();
      this.#isWarned ||= event.kind === 'partial';
      this.#vouched ??= event.vouched;
      return answers;
    } finally {
      stream.cancel();
    }
  }

  #check({ fromMs, toMs }: Range, answers: readonly NodeAnswer[]): void {
    if (this.#isWarned) return;
    const { world, checker, horizons } = this.#cluster;
    const samples = answers.flatMap((answer) => answer.samples);
    const by = `${this.#node.state.name} from single owners ${answers.map(({ from }) => from).join(' ')}`;
    world.trace(`read alone ${samples.length}`);
    checker.countVouched(samples, this.#vouched);
    checker.onceAnswered(answers, world.nowMs, by);
    checker.answered(samples, fromMs, toMs, this.#askedMs, world.nowMs, by, {
      expiry: horizons.expiryFrom(this.#retentionVersion),
    });
  }
}

/** The model answers with its unsynced appends as they are. Of two values for a timestamp, the larger one counts. */
function merged(samples: readonly Sample[]): Iterable<Sample> {
  return new Map(samples.toSorted((a, b) => a.value - b.value).map((sample) => [keyOf(sample), sample])).values();
}

const selectionOf = ({ fromMs, toMs }: Range): ReadSelection => ({ fromMs, toMs, wanted: new Uint8Array() });
