// Notices when a section that protects something leaves the configuration file, also while the node is down. The node then stops what
// the section did, as the file says. But it keeps saying so until the section is back, or the file declines it by `null`.
import type { Problem } from '../../api/index.ts';
import { errorMessage, reportIfBug } from '../../base/index.ts';
import type { DocumentSet } from '../../documents/index.ts';
import type { Log } from '../../ports/index.ts';
import type { CheckedFile } from './checked-file.ts';

const consequences = {
  'timbala.backup': 'this node makes no backups',
  'timbala.bucket': "this node moves no data files to the bucket, and can't read those that are there",
  alerting: 'this node sends no alerts',
  rule_files: 'the rules that came from files go on',
};
type SectionName = keyof typeof consequences;

const names = Object.keys(consequences) as SectionName[];
/** Rules are documents, so what remains of `rule_files` shows in those. */
const lasting: readonly SectionName[] = ['timbala.backup', 'timbala.bucket', 'alerting'];
/** The name of the note in the file of the documents (docs/formats/documents.md). */
const noteName = 'sections';

export class EndedSections {
  readonly #documents: DocumentSet;
  readonly #log: Log;
  /** Those of the file, and the ended ones. */
  #known: readonly SectionName[];
  #ended: readonly SectionName[] = [];

  constructor(documents: DocumentSet, log: Log) {
    this.#documents = documents;
    this.#log = log;
    const noted = documents.seenFiles(noteName)?.split(' ') ?? [];
    this.#known = names.filter((name) => noted.includes(name));
  }

  get count(): number {
    return this.#ended.length;
  }

  /** `file`: the one that is now in force. Never rejects. */
  async follow({ backup, bucket, alerting, documents, declined }: CheckedFile): Promise<void> {
    const given: Readonly<Record<SectionName, unknown>> = {
      'timbala.backup': backup,
      'timbala.bucket': bucket,
      alerting: alerting?.alertmanagers.length,
      rule_files: documents.rules,
    };
    const gone = this.#known.filter((name) => !given[name]);
    for (const section of gone.filter((name) => !this.#ended.includes(name)))
      this.#log.warn('config-section-ended', { section, consequence: consequences[section] });
    this.#ended = gone.filter((name) => lasting.includes(name) && !declined.includes(name));
    this.#known = names.filter((name) => given[name] || this.#ended.includes(name));
    const note = this.#known.join(' ');
    if (note === (this.#documents.seenFiles(noteName) ?? '')) return;
    await this.#documents
      .change(() => [], new Map([[noteName, note]]))
      .catch((error: unknown) => {
        reportIfBug(error);
        this.#log.warn('config-sections-not-saved', { reason: errorMessage(error) });
      });
  }

  problems(fileName: string): Problem[] {
    return this.#ended.map((name) => ({
      level: 'warning',
      what: `The configuration no longer has ${name === 'alerting' ? 'an Alertmanager in alerting' : name}: ${consequences[name]}.`,
      remedy: `Put the section back into ${fileName}. If you mean to do without it, say so in that file:`,
      line: name.replace(/^timbala\.(\w+)$/, 'timbala: {$1: null}').replace(/^\w+$/, '$&: null'),
    }));
  }
}
