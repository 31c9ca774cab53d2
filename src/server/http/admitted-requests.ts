// The requests that are under way. When tokens, users or keys change, each is judged again, and ends if it would now be refused.
//
// A read ends wherever it is: in a queue, in a worker, or in its response. A change ends only until its body has arrived, because after
// that its client must learn what came of it.
import type { Refusal } from '../../access/index.ts';
import { reportIfBug, TimbalaError } from '../../base/index.ts';
import type { HttpAnswer, HttpRequest } from '../../ports/index.ts';

/** Resolves with undefined if the request may go on. */
export type Review = () => Promise<Refusal | undefined>;

export class AdmittedRequests {
  /** A request that was judged under an earlier count is judged again when it is added. */
  changesCount = 0;
  readonly #all = new Set<AdmittedRequest>();

  add(review: Review, judgedAtCount: number): AdmittedRequest {
    const admitted = new AdmittedRequest(review, this.#all);
    if (judgedAtCount !== this.changesCount) admitted.review();
    return admitted;
  }

  noteChange(): void {
    this.changesCount++;
    for (const each of this.#all) each.review();
  }
}

export class AdmittedRequest {
  /** Undefined unless it has been judged again. Never rejects. */
  reviewed: Promise<void> | undefined;
  readonly #all: Set<AdmittedRequest>;
  #review: Review | undefined;
  readonly #onEnd: (() => void)[] = [];
  #refusal: Refusal | undefined;

  constructor(review: Review, all: Set<AdmittedRequest>) {
    this.#review = review;
    this.#all = all.add(this);
  }

  /**
   * A released entry must not refer to its request. A Set that changes all the time replaces its table, and V8 keeps the entries of old
   * tables until a full collection. They would take every request along into the old generation.
   */
  release(): void {
    this.#all.delete(this);
    this.#review = undefined;
    this.#onEnd.length = 0;
  }

  review(): void {
    const judge = async (): Promise<void> => {
      this.#refusal ??= await this.#review?.();
      if (this.#refusal) for (const callback of this.#onEnd.splice(0)) callback();
    };
    this.reviewed = (this.reviewed?.then(judge) ?? judge()).catch(reportIfBug);
  }

  /** Undefined while it may go on. */
  get refusal(): Refusal | undefined {
    return this.#refusal;
  }

  onEnd(callback: () => void): void {
    if (this.#refusal) callback();
    else this.#onEnd.push(callback);
  }

  /** Throws ACCESS_ENDED. */
  async demandAccess(): Promise<void> {
    await this.reviewed;
    if (this.#refusal) throw new TimbalaError('ACCESS_ENDED', this.#refusal.reason);
  }

  /** Releases the request when its response is complete. A stream is cut if the access ends before that. */
  following(answer: HttpAnswer, request: HttpRequest): HttpAnswer {
    if (!isStream(answer.body)) return (this.release(), answer);
    request.onDisconnect(() => this.release());
    return { ...answer, body: this.#whileAdmitted(answer.body) };
  }

  async *#whileAdmitted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of chunks) {
        await this.demandAccess();
        yield chunk;
      }
    } catch (error) {
      // The end of the access cancels the query, whose own error would look like a failure of the node.
      await this.demandAccess();
      throw error;
    } finally {
      this.release();
    }
  }
}

export const isStream = (body: HttpAnswer['body']): body is AsyncIterable<Uint8Array> =>
  typeof body === 'object' && !(body instanceof Uint8Array);
