// Encodes and decodes the request to evaluate an aggregation on another node (docs/formats/fragments.md). It has the whole query and the
// position of the aggregation. The other node plans the query again, so that everything that depends on its text and times is equal, even
// positions in annotations.
import { ByteReader, ByteWriter, TimbalaError } from '../../base/index.ts';
import type { TimedQuery } from '../plan/planner.ts';
import type { StepReach } from '../queryable.ts';

export interface EvaluationRequest {
  readonly query: TimedQuery;
  readonly lookbackDeltaMs: number;
  /** The position of the aggregation in the text. */
  readonly positionStart: number;
  readonly positionEnd: number;
  /** The reach that the sender has computed. The receiver refuses the request if its own result differs. */
  readonly reach: StepReach;
  /** The sender's replica labels beside `__replica__`. Those of the receiver do not matter. */
  readonly replicaLabels: readonly string[];
}

/** The first byte. Other requests between nodes begin with another one. */
export const fragmentRequestKind = 2;
/** Version 2 adds replica labels. It is only used if there are any, because older nodes refuse it. */
const versions = { plain: 1, scoped: 2 };

export function encodeFragmentRequest(request: EvaluationRequest): Uint8Array<ArrayBuffer> {
  const { query, lookbackDeltaMs, positionStart, positionEnd, reach, replicaLabels } = request;
  const writer = new ByteWriter();
  writer.u8(fragmentRequestKind);
  writer.u8(replicaLabels.length > 0 ? versions.scoped : versions.plain);
  writer.string(query.text);
  const times = [query.startMs, query.endMs, query.stepMs, query.subqueryStepMs, lookbackDeltaMs];
  for (const timeMs of times) writer.i64(timeMs);
  writer.uvarint(positionStart);
  writer.uvarint(positionEnd);
  for (const timeMs of [reach.startMs, reach.stepMs, reach.beforeMs, reach.afterMs]) writer.i64(timeMs);
  writer.uvarint(reach.stepsCount);
  if (replicaLabels.length > 0) writer.uvarint(replicaLabels.length);
  for (const name of replicaLabels) writer.string(name);
  return writer.copy();
}

/** Throws FRAGMENT_UNKNOWN for another version, DECODE_… for damaged bytes. */
export function decodeFragmentRequest(bytes: Uint8Array): EvaluationRequest {
  const reader = new ByteReader(bytes);
  const found = [reader.u8(), reader.u8()];
  if (found[0] !== fragmentRequestKind || (found[1] !== versions.plain && found[1] !== versions.scoped)) {
    throw new TimbalaError('FRAGMENT_UNKNOWN', `request of kind and version ${found.join()}; ask for samples instead`);
  }
  const query = {
    text: reader.string(),
    startMs: reader.i64(),
    endMs: reader.i64(),
    stepMs: reader.i64(),
    subqueryStepMs: reader.i64(),
  };
  const lookbackDeltaMs = reader.i64();
  const positionStart = reader.uvarint();
  const positionEnd = reader.uvarint();
  const reach = {
    startMs: reader.i64(),
    stepMs: reader.i64(),
    beforeMs: reader.i64(),
    afterMs: reader.i64(),
    stepsCount: reader.uvarint(),
  };
  const replicaLabels: string[] = [];
  for (let left = found[1] === versions.scoped ? reader.uvarint() : 0; left > 0; left--)
    replicaLabels.push(reader.string());
  if (reader.remaining > 0) throw new TimbalaError('DECODE_OVERLONG', `${reader.remaining} bytes after the request`);
  return { query, lookbackDeltaMs, positionStart, positionEnd, reach, replicaLabels };
}
