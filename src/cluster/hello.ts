// The smallest question. Afterwards each of the two nodes has what the other's cluster state had, and the asking node
// knows that the other one responds.
import { fallBackTo, hasCode } from '../base/index.ts';
import type { NodeName } from './contracts.ts';
import { type OwnerToken, ownerToken } from './decisions.ts';
import type { Exchange, Question } from './exchange.ts';
import { nothing } from './messages.ts';
import type { NodeState } from './node-state.ts';

export const helloQuestion: Question<object, object> = {
  kind: 'hello',
  topic: 'hello',
  request: nothing,
  reply: nothing,
  replyOnceMerged: {},
};

/** Errors that mean absence: nothing responds, or something that is not this member of the cluster answers at its address. */
const absentCodes = [
  'PEER_UNREACHABLE',
  'PEER_TIMEOUT',
  'PEER_SILENT',
  'PEER_CLOSED',
  'PEER_WRONG_NODE',
  'PEER_OTHER_CLUSTER',
  'CLUSTER_OTHER',
  'CLUSTER_NONE',
  'CLUSTER_FOUNDING',
] as const;

/** Whether a question failed because the node is absent. A refusal is an answer. */
export const isAbsence = (error: unknown): boolean => hasCode(error, ...absentCodes);

/** The result of a hello to all members. */
export interface Greeting {
  /** The stores that have the cluster state of its beginning on disk, with this node's own. */
  readonly storedBy: ReadonlySet<OwnerToken>;
  /** The other members, as they are at its end. */
  readonly missed: readonly NodeName[];
}

export class Greeter {
  /** Whether any node has answered since the start. */
  hasAnswer = false;
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #deadlineMs: number;
  readonly #onAnswer: (name: NodeName, token: OwnerToken) => void;

  /** Also answers the hellos of other nodes. */
  constructor(
    state: NodeState,
    exchange: Exchange,
    deadlineMs: number,
    onAnswer: (name: NodeName, token: OwnerToken) => void,
  ) {
    this.#state = state;
    this.#exchange = exchange;
    this.#deadlineMs = deadlineMs;
    this.#onAnswer = onAnswer;
    exchange.answer(helloQuestion, async () => ({ body: {} }));
  }

  /** Afterwards each node has the other's cluster state on disk. Returns the owner token of the other node. */
  async greet(to: NodeName): Promise<OwnerToken> {
    const answer = await this.#exchange.ask(to, helloQuestion, {}, this.#deadlineMs).catch((error: unknown) => {
      this.hasAnswer ||= !isAbsence(error);
      throw error;
    });
    this.hasAnswer = true;
    const token = ownerToken(to, answer.store);
    this.#onAnswer(to, token);
    return token;
  }

  /** Greets all other members but `skipped`. No member delays it for longer than one question. */
  async greetAll(skipped: readonly NodeName[] = []): Promise<Greeting> {
    const state = this.#state;
    const asked = state.otherMembers.filter(({ name }) => !skipped.includes(name));
    const tokens = await Promise.all(asked.map(({ name }) => this.greet(name).catch(fallBackTo([]))));
    const storedBy = new Set([state.selfToken, ...tokens.flat()]);
    const missed = state.clusterState.members.filter(({ name, store }) => !storedBy.has(ownerToken(name, store)));
    return { storedBy, missed: missed.map(({ name }) => name) };
  }
}
