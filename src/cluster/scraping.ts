// What scraping needs from a member: the order of the members, their time, and a way to them. Notes and reports are opaque here.
import { reportIfBug } from '../base/index.ts';
import { struct, text } from './codec.ts';
import type { Liveness, NodeName } from './contracts.ts';
import { defineQuestion } from './exchange.ts';
import { formatsOf } from './formats.ts';
import { nothing } from './messages.ts';
import type { SpreadContext } from './metric-metadata.ts';

const json = struct({ json: text });
// Of the kind `marks`, so that they never wait behind samples.
const notesQuestion = defineQuestion('marks', 'scrape-notes', json, nothing);
const targetsQuestion = defineQuestion('read', 'targets', json, json);

/** Targets are spread over so many of the first partitions. */
const ordersCount = 4096;

export interface ScrapeAnswerer {
  hear(from: NodeName, notes: string): void;
  report(question: string): Promise<string>;
}

export class MemberForScraping {
  readonly #context: SpreadContext & { readonly isAlive: Liveness };

  constructor(context: SpreadContext & { readonly isAlive: Liveness }) {
    this.#context = context;
  }

  /** The other members that know these questions. */
  get #others(): NodeName[] {
    const { state, toldFormats } = this.#context;
    const able = state.clusterState.members.filter((member) =>
      formatsOf(member, state.name, toldFormats).has('scraping'),
    );
    return able.map(({ name }) => name).filter((name) => name !== state.name);
  }

  /** As ClusterView of the module `scrape`. */
  view(knownHash: string) {
    const { topology, name: self, clocks, clusterState } = this.#context.state;
    const { hash } = topology;
    return {
      topology:
        hash === knownHash
          ? undefined
          : { hash, self, orders: Array.from({ length: ordersCount }, (_, at) => topology.order(at)) },
      aheadMs: clocks.aheadOfMedianMs(new Set(clusterState.actives.map(({ name }) => name))),
    };
  }

  answerWith({ hear, report }: ScrapeAnswerer): void {
    const { exchange } = this.#context;
    exchange.answer(notesQuestion, async ({ from, body }) => {
      hear(from, body.json);
      return { body: {} };
    });
    exchange.answer(targetsQuestion, async ({ body }) => ({ body: { json: await report(body.json) } }));
  }

  /** Nothing is repeated: the next notes follow within a second. */
  tell(notes: ReadonlyMap<NodeName, string>): void {
    const { exchange, timing } = this.#context;
    for (const name of this.#others) {
      const own = notes.get(name);
      if (own) exchange.ask(name, notesQuestion, { json: own }, timing.askDeadlineMs).catch(reportIfBug);
    }
  }

  /** The reports of the other members by name. Undefined for one that did not answer. */
  gather(question: string): Promise<(readonly [NodeName, string | undefined])[]> {
    const { exchange, timing, isAlive } = this.#context;
    const ask = async (name: NodeName): Promise<readonly [NodeName, string | undefined]> => {
      const deadlineMs = isAlive(name) === false ? timing.briefAskDeadlineMs : 3 * timing.askDeadlineMs;
      return [
        name,
        (await exchange.ask(name, targetsQuestion, { json: question }, deadlineMs).catch(reportIfBug))?.body.json,
      ];
    };
    return Promise.all(this.#others.map(ask));
  }
}
