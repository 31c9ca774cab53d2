// Notices when a section that protects something leaves the configuration file, also while the node is down. The node then stops what
// the section did, as the file says. But it keeps saying so until the section is back, or the file declines it by `null`.
import type { Problem } from '../../api/index.ts';
import { errorMessage, reportIfBug } from '../../base/index.ts';
import type { DocumentSet } from '../../documents/index.ts';
import type { Log } from '../../ports/index.ts';
import type { FileInForce, Guard } from '../common/feature.ts';

/** The name of the note in the file of the documents (docs/formats/documents.md). */
const noteName = 'sections';

export class EndedSections {
  readonly #documents: DocumentSet;
  readonly #log: Log;
  /** Those of the file, and the ended ones. */
  #known: readonly string[];
  #ended: readonly Guard[] = [];

  constructor(documents: DocumentSet, log: Log) {
    this.#documents = documents;
    this.#log = log;
    this.#known = documents.seenFiles(noteName)?.split(' ').filter(Boolean) ?? [];
  }

  /** False if no file of this node has had such a section. */
  get knowsAny(): boolean {
    return this.#known.length > 0;
  }

  get count(): number {
    return this.#ended.length;
  }

  /** Gets those of the file that is now in force. Never rejects. */
  async follow(guards: readonly Guard[], declined: readonly string[]): Promise<void> {
    const gone = guards.filter(({ entry, isGiven }) => !isGiven && this.#known.includes(entry));
    for (const { entry, whenGone } of gone.filter((guard) => !this.#ended.some((ended) => ended.entry === guard.entry)))
      this.#log.warn('config-section-ended', { section: entry, consequence: whenGone });
    this.#ended = gone.filter(({ entry, problem }) => problem && !declined.includes(entry));
    this.#known = guards.flatMap((guard) => (guard.isGiven || this.#ended.includes(guard) ? guard.entry : []));
    const note = this.#known.join(' ');
    if (note === (this.#documents.seenFiles(noteName) ?? '')) return;
    await this.#documents
      .change(() => [], new Map([[noteName, note]]))
      .catch((error: unknown) => {
        reportIfBug(error);
        this.#log.warn('config-sections-not-saved', { reason: errorMessage(error) });
      });
  }

  problems(fileName: string, offer: FileInForce['offer']): Problem[] {
    return this.#ended.map(({ entry, whenGone, problem }) => {
      const { line, where } = offer(entry.split('.'), 'null');
      return {
        level: 'warning',
        what: `The configuration no longer has ${problem?.lost}: ${whenGone}.`,
        remedy: `Put the section back into ${fileName}${problem?.besides}. If you removed it on purpose, put this line ${where}:`,
        line,
      };
    });
  }
}
