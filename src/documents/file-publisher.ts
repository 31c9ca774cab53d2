// Turns the configuration file of a node into documents. It has three *sections*, which are published independently: `global`,
// `limits`, and the groups of `rule_files`.
//
// A member publishes a section only if it differs from what this member saw last. So a restart with old files during a rollout changes
// nothing. A member that has never seen the section publishes it only if no other has.
import { hashText } from '../base/index.ts';
import type { DocumentChange } from './document.ts';
import type { DocumentSet } from './document-set.ts';
import { globalName, limitsName } from './names.ts';

/** By section. Undefined: the file does not have the section, and nothing of it is removed. */
export interface FileDocuments {
  readonly global: readonly DocumentChange[] | undefined;
  readonly limits?: readonly DocumentChange[] | undefined;
  readonly rules: readonly DocumentChange[] | undefined;
}

type Section = keyof FileDocuments;

/** How a change reaches the other members. */
export interface DocumentSpread {
  /** Runs `change` when this node has the news of the others, and resolves when they have the result. Throws DOCUMENTS_UNAVAILABLE. */
  spread(change: () => Promise<void>): Promise<void>;
}

const sections = ['global', 'limits', 'rules'] as const;
const sectionOf = (name: string): Section => (name === globalName || name === limitsName ? name : 'rules');
const namespaceOf = (name: string): string => name.slice(0, name.lastIndexOf('/') + 1);
const hashOf = (documents: readonly DocumentChange[]): string =>
  hashText(JSON.stringify(documents.map(({ name, text }) => `${name} ${text}`).sort()));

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
    const seen = new Map(sections.flatMap((section) => (files[section] ? [[section, hashOf(files[section])]] : [])));
    const due = sections.filter((section) => files[section] && this.#isDue(section, seen.get(section), files));
    if (due.length === 0) return;
    const plan = (): DocumentChange[] => due.flatMap((section) => this.#changes(section, files[section] ?? []));
    await others.spread(() => this.#documents.change(plan, seen));
  }

  #isDue(section: Section, hash: string | undefined, files: FileDocuments): boolean {
    return this.#documents.seenFiles(section) !== hash || (this.#isAlone && this.#differs(section, files));
  }

  #changes(section: Section, wanted: readonly DocumentChange[]): DocumentChange[] {
    const own = this.#documents.all.filter(({ name }) => sectionOf(name) === section);
    const isNewcomer = this.#documents.seenFiles(section) === undefined && !this.#isAlone;
    if (isNewcomer && own.some(({ isFromFile }) => isFromFile)) return [];
    const names = new Set(wanted.map(({ name }) => name));
    const namespaces = new Set(wanted.map(({ name }) => namespaceOf(name)));
    const replaced = own.filter(
      ({ name, isFromFile }) => !names.has(name) && (isFromFile || namespaces.has(namespaceOf(name))),
    );
    return [...wanted, ...replaced.map((document) => ({ ...document, text: '' }))];
  }

  /** Whether the documents in force are others than these files would give. */
  differs(files: FileDocuments): boolean {
    return sections.some((section) => this.#differs(section, files));
  }

  #differs(section: Section, { [section]: wanted }: FileDocuments): boolean {
    const inForce = this.#documents.present.filter(({ name, isFromFile }) => isFromFile && sectionOf(name) === section);
    return wanted !== undefined && hashOf(wanted) !== hashOf(inForce);
  }
}
