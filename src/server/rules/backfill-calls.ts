// The calls of a backfill in their worker.
import type { BackfillCall, BackfillPart, PreviewedPart } from '../../api/index.ts';
import { reportIfBug, TimbalaError } from '../../base/index.ts';
import { globalName, groupOfName } from '../../documents/index.ts';
import type { TenantLimits } from '../../limits/index.ts';
import { matchersOf } from '../../model/index.ts';
import {
  admit,
  backfill,
  type DocumentText,
  type GroupDefinition,
  parseGroup,
  previewReplacement,
  type RuleGroup,
  rulesReadBy,
  type RuleStorage,
  withGlobal,
} from '../../rules/index.ts';
import { parseGlobal } from '../../rules/settings/index.ts';

export interface BackfillOrder extends BackfillCall {
  /** `global` and the groups of the tenant, in the same order at each call. */
  readonly documents: readonly DocumentText[];
  readonly hasShortOffset: boolean;
  readonly nowMs: number;
  /** What is in force for the tenant. `--retention` is an entry without matchers. */
  readonly kept: Pick<TenantLimits, 'drop' | 'retention'>;
}

/** A backfill has many calls, which need not parse the same groups again. */
let parsed = new Map<string, GroupDefinition | undefined>();

/** Without those that can't be read, which the worker that runs rules reports. */
function groupsOf(documents: readonly DocumentText[], hasShortOffset: boolean): RuleGroup[] {
  const global = parseGlobal(documents.find(({ name }) => name === globalName)?.text ?? '', globalName, hasShortOffset);
  const keyOf = ({ name, text }: DocumentText): string => `${name} ${text}`;
  parsed = new Map(documents.map((each) => [keyOf(each), parsed.get(keyOf(each)) ?? definitionOf(each)]));
  return [...parsed.values()].flatMap((definition) => (definition ? withGlobal(definition, global, '') : []));
}

function definitionOf({ name, text }: DocumentText): GroupDefinition | undefined {
  const place = groupOfName(name);
  try {
    return place && parseGroup(text, name, place.namespace, place.tenant);
  } catch (error) {
    return reportIfBug(error);
  }
}

/** Throws RULE_NOT_FOUND, and the errors of the mode. */
export async function answerBackfill(
  { mode, rule: name, position, startMs, endMs, documents, hasShortOffset, nowMs, kept }: BackfillOrder,
  storage: RuleStorage,
): Promise<BackfillPart | PreviewedPart> {
  const all = groupsOf(documents, hasShortOffset).flatMap((group) =>
    group.rules.flatMap((rule) => (rule.kind === 'recording' ? { group, rule } : [])),
  );
  const found = all.filter(({ rule }) => rule.name === name);
  const chosen = found[position];
  if (!chosen) {
    const what = `no recording rule has the name ${JSON.stringify(name)}`;
    throw new TimbalaError('RULE_NOT_FOUND', `${what}; add the rule first`);
  }
  const readNames = new Set(found.flatMap(({ rule }) => rulesReadBy(rule, all)).map(({ rule }) => rule.name));
  const named = { rulesCount: found.length, readNames: [...readNames] };
  const task = { ...chosen, startMs, endMs, storage };
  if (mode === 'fill' || mode === 'refill')
    return { ...named, ...(await backfill(task, { all, doubles: mode === 'fill' ? 'refuse' : 'skip' })) };
  const horizons = kept.retention.map(({ match, keepMs }) => ({
    matchers: matchersOf(match),
    beforeMs: nowMs - keepMs,
  }));
  const facts = { all, horizons, dropped: kept.drop.map(matchersOf) };
  return { ...named, ...(await (mode === 'admit' ? admit : previewReplacement)(task, facts)) };
}
