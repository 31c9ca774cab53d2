// Asks another member for its problems, for the page Status (docs/formats/peer.md). Question and answer are opaque here.
import { reportIfBug } from '../../base/index.ts';
import { struct, text } from '../codec.ts';
import type { NodeName } from '../contracts.ts';
import { defineQuestion } from '../exchange.ts';
import type { SpreadContext } from '../metric-metadata.ts';

const json = struct({ json: text });
const problemsQuestion = defineQuestion('read', 'problems', json, json);

export class MemberForProblems {
  readonly #context: SpreadContext;

  constructor(context: SpreadContext) {
    this.#context = context;
  }

  answerWith(report: (question: string) => Promise<string>): void {
    this.#context.exchange.answer(problemsQuestion, async ({ body }) => ({ body: { json: await report(body.json) } }));
  }

  /** True if the member has listed its formats, and this question is not among them. */
  isEarlier(name: NodeName): boolean {
    return this.#context.toldFormats(name)?.has('problems') === false;
  }

  /** Undefined if the member does not respond, or is not known to read the question. */
  async ask(name: NodeName, question: string): Promise<string | undefined> {
    const { exchange, timing, toldFormats } = this.#context;
    if (!toldFormats(name)?.has('problems')) return undefined;
    // The member asks its threads, which may be busy.
    const answer = exchange.ask(name, problemsQuestion, { json: question }, 3 * timing.askDeadlineMs);
    return (await answer.catch(reportIfBug))?.body.json;
  }
}
