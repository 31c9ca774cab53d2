// The calls of a backfill in the rules worker.
import type { BackfillCall, BackfillPart, PreviewedPart } from '../../api/index.ts';
import { TimbalaError } from '../../base/index.ts';
import type { PlainSelector, TenantLimits } from '../../limits/index.ts';
import { Matcher } from '../../model/index.ts';
import { admit, backfill, previewReplacement, type RuleGroup, type RuleStorage } from '../../rules/index.ts';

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
  const found = groups.flatMap((group) =>
    group.rules.flatMap((rule) => (rule.kind === 'recording' && rule.name === name ? { group, rule } : [])),
  );
  const [chosen, rulesCount] = [found[position], found.length];
  if (!chosen) {
    const what = `no recording rule has the name ${JSON.stringify(name)}`;
    throw new TimbalaError('RULE_NOT_FOUND', `${what}; add the rule first`);
  }
  const task = { ...chosen, startMs, endMs, storage };
  if (mode === 'fill') return { ...(await backfill(task)), rulesCount };
  const horizons = kept.retention.map(({ match, keepMs }) => ({
    matchers: matchersOf(match),
    beforeMs: nowMs - keepMs,
  }));
  const unkept = { horizons, dropped: kept.drop.map(matchersOf) };
  return { ...(await (mode === 'admit' ? admit : previewReplacement)(task, unkept)), rulesCount };
}
