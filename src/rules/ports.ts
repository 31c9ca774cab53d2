// What rules need from a node. They know no thread, no disk and no route, so the simulator and `timbala rules test` run the same code.
import type { Clock, Log } from '../ports/index.ts';
import type { AlertNotice, Delivery, ResultOrder, RuleStorage } from './contracts.ts';
import type { RuleRoom } from './room.ts';

/** This node's place among the nodes that may evaluate a group. */
export interface Duty {
  /** 0 evaluates; the others step in. */
  readonly rank: number;
  /** By rank. */
  readonly areDead: readonly boolean[];
}

export interface EvaluationPorts {
  readonly storage: RuleStorage;
  readonly clock: Clock;
  readonly log: Log;
  /** Undefined: rules may take any memory. */
  readonly room?: RuleRoom;
}

/** The same ports, whose writes tell their order. */
export function withOrder(ports: EvaluationPorts, orderOf: () => ResultOrder): EvaluationPorts {
  const { storage } = ports;
  const ordered: RuleStorage = {
    query: (queries) => storage.query(queries),
    read: (searches) => storage.read(searches),
    append: (samples) => storage.append(samples, orderOf()),
  };
  return { ...ports, storage: ordered };
}

export interface RulePorts extends EvaluationPorts {
  /** Undefined: this node must not evaluate the groups of this partition now. */
  duty(partition: number): Promise<Duty | undefined>;
  /** Resolves as soon as one Alertmanager has all of them, and after `patienceMs` at the latest. */
  notify(notices: readonly AlertNotice[], patienceMs: number): Promise<Delivery>;
}
