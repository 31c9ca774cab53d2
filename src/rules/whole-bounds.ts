// Finds the rules that select a bound as Prometheus 2 spells it. Pushed series keep their spelling, so only a node that scrapes names them.
import { mayHaveWholeBound, wholeBoundsIn } from '../promql/index.ts';
import { parseExpression } from '../promql/parse/index.ts';
import type { Rule, RuleGroup } from './definitions.ts';
import { firstOfMany } from './first-of-many.ts';

/** For each such rule the reason and the remedy. `rules`: all of one tenant. */
export function wholeBoundHazards(rules: readonly Rule[]): Map<Rule, string> {
  const hazards = new Map<Rule, string>();
  for (const rule of rules.filter(({ expression }) => mayHaveWholeBound(expression))) {
    // A rule that sets such a label itself stores it as it is written.
    const found = wholeBoundsIn(parseExpression(rule.expression)).find(
      ({ matchers, written }) =>
        !rules.some(
          ({ name, labels }) =>
            labels.some(([label]) => label === written.name) &&
            matchers.some((each) => each.name === '__name__' && each.matches(name)),
        ),
    );
    if (found)
      hazards.set(
        rule,
        `${found.written} misses scraped series, which have ${found.scraped}, as in Prometheus 3. Select both spellings`,
      );
  }
  return hazards;
}

/** A sentence about such rules, if there are any. */
export function rulesWithWholeBounds(groups: readonly Pick<RuleGroup, 'tenant' | 'rules'>[]): string[] {
  const byTenant = Map.groupBy(groups, ({ tenant }) => tenant).values();
  const hazards = byTenant.flatMap((own) => wholeBoundHazards(own.flatMap(({ rules }) => rules)));
  const described = Array.from(hazards, ([{ name }, hazard]) => `${JSON.stringify(name)}: ${hazard}`);
  return firstOfMany(described, 'A rule can find nothing', 'rules can find nothing');
}
