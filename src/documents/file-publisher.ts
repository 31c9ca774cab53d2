// Turns the configuration file of a node into documents. It has three *sections*, which are published independently: `global`,
// `limits`, and the groups of `rule_files`.
//
// A member publishes a section only if it differs from what this member saw last. So a restart with old files during a rollout changes
// nothing. A member that has never seen the section publishes it only if no other has.
//
// Limits can destroy samples, so they end when their section leaves the file. A member that has never had them removes none.
import { hashText } from '../base/index.ts';
import type { DocumentChange } from './document.ts';
import type { DocumentSet } from './document-set.ts';
import { generatedFileOf, globalName, limitsName, namespacePrefixOf } from './names.ts';

/** By section. Undefined: the file does not have the section, and nothing of it is removed. */
export interface FileDocuments {
  readonly global: readonly DocumentChange[] | undefined;
  /** `none`: the file is good, and does not have the section. */
  readonly limits?: readonly DocumentChange[] | 'none' | undefined;
  readonly rules: readonly DocumentChange[] | undefined;
}

type Section = keyof FileDocuments;

/** How a change reaches the other members. */
export interface DocumentSpread {
  /** Runs `change` when this node has the news of the others, and resolves when they have the result. Throws DOCUMENTS_UNAVAILABLE. */
  spread(change: () => Promise<void>): Promise<void>;
}

const sections = ['global', 'limits', 'rules'] as const;
/** The rules of the Prometheus Operator belong to none. */
const sectionOf = (name: string): Section | undefined =>
  name === globalName || name === limitsName ? name : generatedFileOf(name) ? undefined : 'rules';
const hashOf = (documents: readonly DocumentChange[]): string =>
  hashText(JSON.stringify(documents.map(({ name, text }) => `${name} ${text}`).sort()));

const documentsOf = (given: FileDocuments['limits']): readonly DocumentChange[] | undefined =>
  given === 'none' ? [] : given;

export class FilePublisher {
  readonly #documents: DocumentSet;
  readonly #isAlone: boolean;

  /** `isAlone`: on a single node the files always count, because nobody else could have newer ones. */
  constructor(documents: DocumentSet, isAlone: boolean) {
    this.#documents = documents;
    this.#isAlone = isAlone;
  }

  /** Throws the errors of `spread` and of DocumentSet.change; the caller should then try again. */
  async publish(files: FileDocuments, others: DocumentSpread): Promise<void> {
    const seen = new Map<Section, string>();
    for (const section of sections) {
      const given = files[section];
      if (given) seen.set(section, given === 'none' ? given : hashOf(given));
    }
    // From now on this member is no newcomer: if its file gets limits, that is a change.
    if (files.limits === 'none' && !this.#isAlone && this.#documents.seenFiles('limits') === undefined)
      await this.#documents.change(() => [], new Map([['limits', 'none']]));
    const due = [...seen].filter(([section, hash]) => this.#isDue(section, hash, files)).map(([section]) => section);
    if (due.length === 0) return;
    const plan = (): DocumentChange[] =>
      due.flatMap((section) => this.#changes(section, documentsOf(files[section]) ?? []));
    await others.spread(() => this.#documents.change(plan, seen));
  }

  #isDue(section: Section, hash: string, files: FileDocuments): boolean {
    const before = this.#documents.seenFiles(section) ?? 'none';
    return before !== hash || (this.#isAlone && this.#differs(section, files));
  }

  #changes(section: Section, wanted: readonly DocumentChange[]): DocumentChange[] {
    const own = this.#documents.all.filter(({ name }) => sectionOf(name) === section);
    const isNewcomer = this.#documents.seenFiles(section) === undefined && !this.#isAlone;
    if (isNewcomer && own.some(({ isFromFile }) => isFromFile)) return [];
    const names = new Set(wanted.map(({ name }) => name));
    const namespaces = new Set(wanted.map(({ name }) => namespacePrefixOf(name)));
    const replaced = own.filter(
      ({ name, isFromFile }) => !names.has(name) && (isFromFile || namespaces.has(namespacePrefixOf(name))),
    );
    return [...wanted, ...replaced.map((document) => ({ ...document, text: '' }))];
  }

  /** Whether the documents in force are others than these files would give. */
  differs(files: FileDocuments): boolean {
    return sections.some((section) => this.#differs(section, files));
  }

  #differs(section: Section, files: FileDocuments): boolean {
    const wanted = documentsOf(files[section]);
    const inForce = this.#documents.present.filter(({ name, isFromFile }) => isFromFile && sectionOf(name) === section);
    return wanted !== undefined && hashOf(wanted) !== hashOf(inForce);
  }
}
