// What the evaluation of rules needs from a member: its place among the owners of a partition, and the reports of the other members. A
// report is opaque here.
import { reportIfBug } from '../base/index.ts';
import { bytes, struct } from './codec.ts';
import type { Liveness, NodeName } from './contracts.ts';
import { defineQuestion } from './exchange.ts';
import { formatsOf } from './formats.ts';
import { nothing } from './messages.ts';
import type { SpreadContext } from './metric-metadata.ts';

const reportReply = struct({ report: bytes });
const question = defineQuestion('read', 'rules', nothing, reportReply);

type Context = SpreadContext & { readonly isAlive: Liveness };

export class MemberForRules {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  /** The members that evaluate rules. */
  get #evaluators(): NodeName[] {
    const { state, toldFormats } = this.#context;
    const able = state.clusterState.members.filter((member) =>
      formatsOf(member, state.name, toldFormats).has('documents'),
    );
    return able.map(({ name }) => name);
  }

  /** This node's rank among the owners of a partition, and which owners seem to be dead. Undefined: it must not evaluate. */
  dutyOf(partition: number): { readonly rank: number; readonly areDead: readonly boolean[] } | undefined {
    const { state, isAlive } = this.#context;
    const evaluators = this.#evaluators;
    const owners = state.topology.owners(partition).filter((name) => evaluators.includes(name));
    const rank = owners.indexOf(state.name);
    const isClockWrong = state.clocks
      .offsets(new Set(evaluators))
      .some(({ node, isWrong }) => isWrong && node === state.name);
    if (rank < 0 || !state.isServing || isClockWrong) return undefined;
    return { rank, areDead: owners.map((name) => name !== state.name && isAlive(name) === false) };
  }

  answerWith(report: () => Promise<Uint8Array>): void {
    this.#context.exchange.answer(question, async () => ({ body: { report: await report() } }));
  }

  /** The reports of the other members by name. Undefined for one that did not answer. */
  gather(): Promise<(readonly [NodeName, Uint8Array | undefined])[]> {
    const { state, exchange, timing, isAlive } = this.#context;
    const ask = async (name: NodeName): Promise<readonly [NodeName, Uint8Array | undefined]> => {
      const deadlineMs = isAlive(name) === false ? timing.briefAskDeadlineMs : timing.askDeadlineMs;
      return [name, (await exchange.ask(name, question, {}, deadlineMs).catch(reportIfBug))?.body.report];
    };
    return Promise.all(this.#evaluators.filter((name) => name !== state.name).map(ask));
  }
}
