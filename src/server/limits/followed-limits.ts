// The document `limits` as the node applies it. Its parser is loaded only if there is such a document.
import type { LimitsInForce } from '../../api/index.ts';
import { errorMessage, reportIfBug } from '../../base/index.ts';
import { type DocumentSet, limitsName } from '../../documents/index.ts';
import type { Limits } from '../../limits/index.ts';
import type { Log } from '../../ports/index.ts';

export class FollowedLimits {
  readonly #documents: DocumentSet;
  readonly #log: Log;
  readonly #listeners: ((limits: Limits | undefined) => void)[] = [];
  #reading: Promise<void> = Promise.resolve();
  #text = '';
  #current: Limits | undefined;
  #currentText = '';
  #content: LimitsInForce['limits'] = {};

  constructor(documents: DocumentSet, log: Log) {
    this.#documents = documents;
    this.#log = log;
    documents.onChange(() => this.#follow());
    this.#follow();
  }

  /** Resolves when the document that the node has now is read. */
  get settled(): Promise<void> {
    return this.#reading;
  }

  /** Undefined: there is no document. */
  get current(): Limits | undefined {
    return this.#current;
  }

  /** The same, as the document writes it. */
  get content(): LimitsInForce['limits'] {
    return this.#content;
  }

  /** False while a new document is being read, and if this version can't read it. */
  get isCurrent(): boolean {
    return this.#currentText === (this.#documents.get(limitsName)?.text ?? '');
  }

  onChange(listener: (limits: Limits | undefined) => void): void {
    this.#listeners.push(listener);
  }

  #follow(): void {
    const text = this.#documents.get(limitsName)?.text ?? '';
    if (text === this.#text) return;
    this.#text = text;
    this.#reading = this.#read(text);
  }

  async #read(text: string): Promise<void> {
    const { readStoredLimits } = await import('../../limits/index.ts');
    if (text !== this.#text) return;
    try {
      const { limits, content } = readStoredLimits(text, limitsName);
      this.#current = text === '' ? undefined : limits;
      this.#content = (text === '' ? {} : content) as LimitsInForce['limits'];
      this.#currentText = text;
    } catch (error) {
      reportIfBug(error);
      // A later version has accepted it. The earlier limits stay.
      return this.#log.error('limits-not-read', { reason: errorMessage(error) });
    }
    for (const listener of this.#listeners) listener(this.#current);
  }
}
