// Reads for replication and for other nodes' queries, in the reader's thread.
import type { Clock } from '../../ports/index.ts';
import type { EngineKernels } from '../../promql/index.ts';
import { CellReader, type Reader } from '../../storage/index.ts';
import type { ReplicaReader } from '../store/replica-store.ts';
import { type AnswerMemory, AnswerReader } from './answer-reader.ts';
import { fragmentEvaluator } from './fragment-evaluator.ts';

export function readerForReplica(
  reader: Reader,
  clock: Clock,
  kernels?: EngineKernels,
  openMemory?: () => AnswerMemory,
): ReplicaReader {
  const cells = new CellReader(reader);
  const answers = new AnswerReader(reader, fragmentEvaluator(clock, kernels), openMemory);
  return {
    digests: (extent) => cells.digests(extent),
    digestsOf: (partitions, startMs, endMs) => cells.digestsOf(partitions, startMs, endMs),
    scan: (extent) => cells.scan(extent),
    newestMs: () => cells.newestMs(),
    heldPartitions: () => cells.heldPartitions(),
    read: (...asked) => answers.read(...asked),
  };
}
