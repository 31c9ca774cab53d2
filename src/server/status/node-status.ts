// The answer of GET /api/v1/status/node (docs/api.md): the node itself, its options, its memory, its limits and its
// problems.
import { withoutPassword } from '../../base/index.ts';
import type { IngesterStatus } from '../../storage/index.ts';
import {
  formsBytesMax,
  queriesWaitingMax,
  queryBytesMax,
  queryTimeoutMs,
  writeBodyBytesMax,
  writeQueueBytesMax,
} from '../limits.ts';
import type { MemoryPlan } from '../memory-plan.ts';
import { environmentName, type OptionName, optionNames, options } from '../options.ts';
import type { Problem } from './problems.ts';

export interface OptionStatus {
  readonly name: string;
  /** Name of the environment variable for this option. */
  readonly variable: string;
  /** The given text, or the default. The user and password of a URL are left out. */
  readonly value: string;
  readonly isDefault: boolean;
  readonly help: string;
}

export interface NodeStatusPage {
  readonly version: string;
  /** Version of Node.js. */
  readonly runtimeVersion: string;
  /** Version of Prometheus whose HTTP API and PromQL this node implements. */
  readonly prometheusVersion: string;
  readonly hostName: string;
  readonly processorsCount: number;
  readonly startedMs: number;
  readonly nowMs: number;
  readonly isReady: boolean;
  /** The most severe first. Empty: there is no problem. */
  readonly problems: readonly Problem[];
  readonly memory: {
    /** Memory limit of the node. */
    readonly limitBytes: number;
    readonly residentBytes: number;
    /** Samples that are not in parts yet. */
    readonly headBytes: number;
    /** Writes that wait for the disk, or for other nodes. */
    readonly writesBytes: number;
  };
  readonly limits: {
    readonly headsBytes: number;
    readonly queriesActive: number;
    readonly queriesWaiting: number;
    readonly queryMs: number;
    /** Intermediate results of one query, and of all queries of one worker. */
    readonly queryBytes: number;
    readonly queryWorkerBytes: number;
    readonly queryWorkers: number;
    /** One write, before and after decompression. */
    readonly writeBytes: number;
    readonly writeDecodedBytes: number;
    /** Bodies of all active writes, and of all other active requests. */
    readonly writesBytes: number;
    readonly formsBytes: number;
  };
  readonly options: readonly OptionStatus[];
}

export interface NodeStatusSources extends Omit<NodeStatusPage, 'memory' | 'limits' | 'options'> {
  readonly plan: MemoryPlan;
  readonly residentBytes: number;
  readonly writeQueueBytes: number;
  readonly ingester: IngesterStatus | undefined;
  readonly given: Readonly<Partial<Record<OptionName, string>>>;
}

export function nodeStatusPage(sources: NodeStatusSources): NodeStatusPage {
  const { plan, residentBytes, writeQueueBytes, ingester, given, ...page } = sources;
  return {
    ...page,
    memory: {
      limitBytes: plan.memoryBytes,
      residentBytes,
      headBytes: ingester?.headBytes ?? 0,
      writesBytes: writeQueueBytes + (ingester ? ingester.pendingBytes + ingester.keptBytes : 0),
    },
    limits: {
      headsBytes: 2 * plan.headBytesMax,
      queriesActive: plan.queriesActiveMax,
      queriesWaiting: queriesWaitingMax,
      queryMs: queryTimeoutMs,
      queryBytes: Math.min(queryBytesMax, plan.queryMemoryBytesMax),
      queryWorkerBytes: plan.queryMemoryBytesMax,
      queryWorkers: plan.queryWorkersMax,
      writeBytes: writeBodyBytesMax,
      writeDecodedBytes: plan.requestBytesMax,
      writesBytes: writeQueueBytesMax,
      formsBytes: formsBytesMax,
    },
    options: optionNames.map((name) => optionStatus(name, given[name])),
  };
}

function optionStatus(name: OptionName, given: string | undefined): OptionStatus {
  const { defaultText, help } = options[name];
  const value = withoutPassword(given ?? defaultText);
  return { name, variable: environmentName(name), value, isDefault: value === defaultText, help };
}
