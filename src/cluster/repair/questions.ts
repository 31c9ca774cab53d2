// The questions of repair to other nodes, and its counters.
import { windowMs } from '../../base/index.ts';
import type { Encoded } from '../codec.ts';
import { defineQuestion } from '../exchange.ts';
import {
  checkReply,
  checkRequest,
  compareReply,
  compareRequest,
  type CopyReason,
  copyRequest,
  nothing,
} from '../messages.ts';

export type CheckBody = Encoded<typeof checkRequest>;

export type CompareBody = Encoded<typeof compareRequest>;

export const checkQuestion = defineQuestion('compare', 'check', checkRequest, checkReply);
export const compareQuestion = defineQuestion('compare', 'compare', compareRequest, compareReply);
/** The same with digests of slices in the place of windows. */
export const compareSlicesQuestion = defineQuestion('compare', 'compare-slices', compareRequest, compareReply);
export const sliceMs = windowMs / 16;

export type CopyBody = Encoded<typeof copyRequest>;

export const copyQuestion = defineQuestion('copy', 'copy', copyRequest, nothing);

type CopyCounters = Record<`${CopyReason}${'Samples' | 'Bytes'}${'Sent' | 'Received'}`, number>;

export interface RepairCounters extends CopyCounters {
  /** Cells and partitions whose digests were compared with an owner's. */
  comparisons: number;
  equal: number;
  /** Comparisons that were refused to other nodes. */
  refusedLeased: number;
  /** Totals that differ although there is nothing to send: one of the two nodes counts wrong. */
  disagreements: number;
  marksCleared: number;
  /** Partitions without marks that were compared, and those of them that differed. */
  audited: number;
  auditsDiffering: number;
}

export function createRepairCounters(): RepairCounters {
  return {
    comparisons: 0,
    equal: 0,
    refusedLeased: 0,
    disagreements: 0,
    marksCleared: 0,
    audited: 0,
    auditsDiffering: 0,
    hintSamplesSent: 0,
    hintSamplesReceived: 0,
    hintBytesSent: 0,
    hintBytesReceived: 0,
    repairSamplesSent: 0,
    repairSamplesReceived: 0,
    repairBytesSent: 0,
    repairBytesReceived: 0,
    handoverSamplesSent: 0,
    handoverSamplesReceived: 0,
    handoverBytesSent: 0,
    handoverBytesReceived: 0,
  };
}

export function countCopy(
  counters: RepairCounters,
  reason: CopyReason,
  direction: 'Sent' | 'Received',
  { samplesCount, bytes }: { readonly samplesCount: number; readonly bytes: Uint8Array },
): void {
  counters[`${reason}Samples${direction}`] += samplesCount;
  counters[`${reason}Bytes${direction}`] += bytes.length;
}
