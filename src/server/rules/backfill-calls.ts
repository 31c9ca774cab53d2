// The calls of a backfill in the rules worker.
import type { BackfillCall, BackfillPart, PreviewedPart } from '../../api/index.ts';
import { TimbalaError } from '../../base/index.ts';
import type { PlainSelector, TenantLimits } from '../../limits/index.ts';
import { Matcher } from '../../model/index.ts';
import {
  admit,
  backfill,
  previewReplacement,
  type RuleGroup,
  rulesReadBy,
  type RuleStorage,
} from '../../rules/index.ts';

export interface BackfillOrder extends BackfillCall {
  readonly nowMs: number;
  /** What is in force for the tenant. `--retention` is an entry without matchers. */
  readonly kept: Pick<TenantLimits, 'drop' | 'retention'>;
}

const matchersOf = (selector: PlainSelector): Matcher[] => selector.map((each) => new Matcher(...each));

/** `groups`: of the tenant, in the same order at each call. Throws RULE_NOT_FOUND, and the errors of the mode. */
export async function answerBackfill(
  { mode, rule: name, position, startMs, endMs, nowMs, kept }: BackfillOrder,
  groups: readonly RuleGroup[],
  storage: RuleStorage,
): Promise<BackfillPart | PreviewedPart> {
  const all = groups.flatMap((group) =>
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
