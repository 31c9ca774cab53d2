// Finds rule files that had groups, and are now empty or away. Deployments pass through such states, and a group that is removed for
// a second loses the state of its alerts.
import { posix } from 'node:path';
import { TimbalaError } from '../../base/index.ts';
import { type ClusterDocument, generatedFileOf, groupOfName } from '../../documents/index.ts';
import type { NodeFile } from './node-file.ts';

export interface VanishedRules {
  /** Set if such a file is blank. That is what `program > rules.yml` leaves if the program fails. */
  readonly mistake: TimbalaError | undefined;
  /** True if a wildcard no longer finds such a file, or if it has only comments. That may be meant. */
  readonly isAnyAway: boolean;
}

/** `inForce`: the documents that are not removed. */
export function vanishedRules(
  { ruleFiles = [], rulePatterns }: NodeFile['settings']['rules'],
  inForce: readonly ClusterDocument[],
): VanishedRules {
  const before = new Set(
    inForce.flatMap(
      ({ name, isFromFile }) => (isFromFile && !generatedFileOf(name) && groupOfName(name)?.namespace) || [],
    ),
  );
  const withoutContent = ruleFiles.filter(
    ({ namespace, text }) => before.has(namespace) && !/^(?!---)[ \t]*[^\s#]|^---[ \t]+[^\s#]/m.test(text),
  );
  const blank = withoutContent.find(({ text }) => text.trim() === '');
  const found = new Set(ruleFiles.map(({ namespace }) => namespace));
  const isAway = (namespace: string): boolean =>
    !found.has(namespace) &&
    // Objects of a file may have a namespace below its own.
    !ruleFiles.some((file) => namespace.startsWith(`${file.namespace}/`)) &&
    rulePatterns.some((pattern) => posix.matchesGlob(posix.normalize(namespace), posix.normalize(pattern)));
  const remedy = 'to remove its rules, write groups: [] into it';
  return {
    mistake: blank && new TimbalaError('RULES_INVALID', `${blank.path} is empty; ${remedy}`),
    isAnyAway: withoutContent.length > 0 || [...before].some(isAway),
  };
}
