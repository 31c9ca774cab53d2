// Runs the groups of a node's documents, and follows their changes.
import { errorMessage } from '../base/index.ts';
import { type DocumentChange, globalName, groupOfName } from '../documents/index.ts';
import { defaultTenant } from '../model/index.ts';
import type { RulePorts } from './contracts.ts';
import { type GroupDefinition, type RuleGroup, withGlobal } from './definitions.ts';
import { parseGroup } from './rule-file.ts';
import { GroupRunner } from './runner.ts';
import { parseGlobal, usualGlobal } from './settings/index.ts';

export type DocumentText = Pick<DocumentChange, 'name' | 'text'>;

export class RuleManager {
  /** By the name of the document. */
  readonly runners = new Map<string, GroupRunner>();
  /** Why documents can't be read. A later version may have written them. */
  mistakes: readonly string[] = [];
  #hasBegun = false;
  readonly #portsOf: (tenant: string) => RulePorts;
  #definitions = new Map<string, { readonly text: string; readonly definition: GroupDefinition }>();

  /** The storage of each tenant has only its series. */
  constructor(portsOf: (tenant: string) => RulePorts) {
    this.#portsOf = portsOf;
  }

  /** `documents`: all that are not removed. If one can't be read, its group runs as before. */
  follow(documents: readonly DocumentText[], externalUrl: string): void {
    const mistakes: string[] = [];
    const attempt = <Result>(tenant: string, read: () => Result): Result | undefined => {
      try {
        return read();
      } catch (error) {
        const reason = errorMessage(error);
        // People of other tenants may see the list.
        const shown = tenant === defaultTenant ? reason : `one of the tenant ${tenant}`;
        if (!this.mistakes.includes(shown)) this.#portsOf(tenant).log.error('document-not-read', { reason });
        mistakes.push(shown);
        return undefined;
      }
    };
    const globalText = documents.find(({ name }) => name === globalName)?.text ?? '';
    const global = attempt(defaultTenant, () => parseGlobal(globalText, globalName)) ?? usualGlobal;
    const allGroups = (): RuleGroup[] => [...this.runners.values()].map(({ group }) => group);
    const before = this.#definitions;
    this.#definitions = new Map();
    for (const { name, text } of documents) {
      const { namespace, tenant = defaultTenant } = groupOfName(name) ?? {};
      const known = before.get(name);
      const isKept = namespace === undefined || known?.text === text;
      const entry = isKept
        ? known
        : (attempt(tenant, () => ({ text, definition: parseGroup(text, name, namespace, tenant) })) ?? known);
      if (!entry) continue;
      this.#definitions.set(name, entry);
      const group = withGlobal(entry.definition, global, externalUrl);
      if (this.runners.has(name)) this.runners.get(name)?.update(group);
      else
        this.runners.set(name, new GroupRunner(group, this.#portsOf(tenant), { allGroups, isAdded: this.#hasBegun }));
    }
    for (const [name, runner] of this.runners) {
      if (this.#definitions.has(name)) continue;
      this.runners.delete(name);
      void runner.remove();
    }
    this.mistakes = mistakes;
    this.#hasBegun = true;
  }

  stop(): void {
    for (const runner of this.runners.values()) runner.stop();
  }
}
